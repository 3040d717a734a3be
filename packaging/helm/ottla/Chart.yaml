apiVersion: v2
name: ottla
description: A cluster of Ottla, a replacement for Apache Kafka
type: application
version: 0.2.0
appVersion: "0.2.0"
# Node ids come from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
