{{/* The nodes' service account. Empty for the namespace's default, to which the chart grants nothing. */}}
{{- define "ottla.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if $account.name -}}
{{- $account.name -}}
{{- else if or $account.create $account.annotations (include "ottla.locates" .) -}}
{{- include "ottla.name" . -}}
{{- end -}}
{{- end -}}

{{/* A role and its binding. Takes a map with `root`, `kind`, `name`, `account`, `rules` and perhaps `annotations`. */}}
{{- define "ottla.grant" -}}
{{- $metadata := dict "name" .name "labels" (include "ottla.labels" .root | fromYaml) -}}
{{- with .annotations }}{{ $_ := set $metadata "annotations" . }}{{ end -}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}
metadata: {{- toYaml $metadata | nindent 2 }}
rules: {{- .rules | trim | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}Binding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ .kind }}, name: {{ quote .name }}}
subjects:
  - {kind: ServiceAccount, name: {{ quote .account }}, namespace: {{ quote .root.Release.Namespace }}}
{{- end -}}

{{/* The names of the nodes' pods as a JSON list, each put into a format. Takes the root and the format. */}}
{{- define "ottla.podNames" -}}
{{- $names := list -}}
{{- range $role := list "controller" "broker" -}}
{{- range until (int (get (first $).Values $role).replicaCount) -}}
{{- $names = printf "%s-%s-%d" (include "ottla.name" (first $)) $role . | printf (last $) | append $names -}}
{{- end -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}
