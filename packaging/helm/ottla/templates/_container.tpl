{{/* The fields that a pod's containers share, ending with the list `env`. Takes the root and whether the node is a controller. */}}
{{- define "ottla.container" -}}
{{- $root := first . -}}
{{- $isController := last . -}}
{{- $host := printf "$(POD_NAME).%s" (include "ottla.domain" $root) -}}
image: {{ include "ottla.image" $root | quote }}
{{ include "ottla.containerOptions" $root }}
volumeMounts:
  - {name: data, mountPath: /var/lib/kafka/data}
  {{- include "ottla.volumeMounts" $root | nindent 2 }}
  {{- if include "ottla.locates" $root }}
  - {name: location, mountPath: /run/ottla, readOnly: true}
  {{- end }}
env:
  {{- include "ottla.podIdentity" . | nindent 2 }}
  - name: CLUSTER_ID
    value: {{ include "ottla.clusterId" $root | quote }}
  - name: KAFKA_NODE_ID
    value: {{ ternary "$(POD_INDEX)" "10$(POD_INDEX)" $isController | quote }}
  - name: KAFKA_PROCESS_ROLES
    value: {{ ternary "broker,controller" "broker" $isController }}
  - name: KAFKA_LISTENERS
    value: CLIENT://:9092,INTERNAL://:9094{{ if $isController }},CONTROLLER://:9093{{ end }}
  - name: KAFKA_ADVERTISED_LISTENERS
    value: CLIENT://{{ $host }}:9092,INTERNAL://{{ $host }}:9094{{ if $isController }},CONTROLLER://{{ $host }}:9093{{ end }}
  {{- if $root.Values.extraEnvVars }}{{ include "ottla.extraEnvVars" $root | nindent 2 }}{{ end }}
{{- end -}}

{{- define "ottla.podIdentity" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_INDEX
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
{{- end -}}
