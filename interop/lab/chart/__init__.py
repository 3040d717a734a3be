"""The Helm chart on a real Kubernetes control plane, with a stand-in for the kubelet."""
