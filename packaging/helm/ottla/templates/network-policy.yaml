{{- if eq "true" (include "ottla.hasNetworkPolicy" .) }}
{{- $policy := .Values.networkPolicy | default dict }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ottla.name" . }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The nodes use all three listeners: the console is a client.
    - from:
        - podSelector:
            matchLabels: {{- include "ottla.selector" . | nindent 14 }}
        {{- with $policy.innerPeers }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - {protocol: TCP, port: 9092}
        - {protocol: TCP, port: 9093}
        - {protocol: TCP, port: 9094}
    - from:
        - podSelector:
            matchLabels: {{- include "ottla.updaterSelector" . | nindent 14 }}
      ports:
        - {protocol: TCP, port: 9094}
    {{- with $policy.clientPeers }}
    # The ranges include the ports of exporters, sidecars and further listeners. Some network plugins ignore endPort.
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - {protocol: TCP, port: 9092}
        - {protocol: TCP, port: 9644}
        - {protocol: TCP, port: 8081}
        - {protocol: TCP, port: 1, endPort: 9091}
        - {protocol: TCP, port: 9095, endPort: 65535}
    {{- end }}
{{- end }}
