{{- $external := include "ottla.external" . | fromYaml }}
{{- if $external.type }}
{{- $name := include "ottla.name" . }}
{{- $values := .Values.external }}
{{- if not (regexMatch `(?i)^\?$|(^|,)\s*EXTERNAL\s*:` (get (include "ottla.givenSettings" . | fromJson) "listener.security.protocol.map")) }}
{{- fail "external.type needs a protocol for EXTERNAL in listener.security.protocol.map, such as CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:SASL_SSL" }}
{{- end }}
{{- if and (ne $external.type "NodePort") (or $external.host (eq $external.type "ClusterIP")) (not (contains "{id}" $external.host)) }}
{{- fail "external.host must contain {id}, because each node needs an address of its own" }}
{{- end }}
{{- if and $values.sourceRanges (ne $external.type "LoadBalancer") }}
{{- fail "external.sourceRanges needs external.type=LoadBalancer" }}
{{- end }}
{{- $targets := dict "bootstrap" $name }}
{{- range $role, $prefix := dict "controller" "" "broker" "10" }}
{{- range until (int (get $.Values $role).replicaCount) }}
{{- $_ := set $targets (printf "%s%d" $prefix .) (printf "%s-%s-%d" $name $role .) }}
{{- end }}
{{- end }}
{{- range $id, $target := $targets }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $target }}-external
  labels: {{- include "ottla.labels" $ | nindent 4 }}
  {{- with $values.annotations }}
  annotations: {{- include "ottla.textMap" (list "external.annotations" .) | replace "{id}" $id | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $values.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  ports:
    - {name: external, port: {{ $external.port }}, targetPort: external}
  selector: {{- include "ottla.selector" $ | nindent 4 }}
  {{- if ne $id "bootstrap" }}
    statefulset.kubernetes.io/pod-name: {{ $target }}
  # A node leads partitions before all its replicas have caught up.
  publishNotReadyAddresses: true
  {{- end }}
{{- end }}
{{- end }}
