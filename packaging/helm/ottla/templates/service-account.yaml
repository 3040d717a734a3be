{{- $name := include "ottla.name" . }}
{{- $values := .Values.serviceAccount | default dict }}
{{- $account := include "ottla.serviceAccount" . }}
{{- if and $account (or $values.create (not $values.name)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $account }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  {{- with $values.annotations }}
  annotations: {{- include "ottla.textMap" (list "serviceAccount.annotations" .) | nindent 4 }}
  {{- end }}
{{- else if $values.annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create=true, because the chart does not change an existing account" }}
{{- end }}
{{- $external := include "ottla.external" . | fromYaml }}
{{- if $external.type }}
{{- $rules := printf "- {apiGroups: [''], resources: [services], verbs: [get], resourceNames: %s}" (include "ottla.podNames" (list . "%s-external")) }}
{{ include "ottla.grant" (dict "root" . "kind" "Role" "name" $name "account" $account "rules" $rules) }}
{{- end }}
{{- if or (.Values.rack).nodeLabel (and (eq $external.type "NodePort") (not $external.host)) }}
{{- $rules := "- {apiGroups: [''], resources: [nodes], verbs: [get]}" }}
{{ include "ottla.grant" (dict "root" . "kind" "ClusterRole" "name" (printf "%s.%s" $name .Release.Namespace) "account" $account "rules" $rules) }}
{{- end }}
