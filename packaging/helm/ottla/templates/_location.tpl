{{/* A node's rack and outside address, which are known only when its pod has a machine and a Service. */}}

{{/* The type, host and port of `external`, as YAML. The type is empty without that listener. */}}
{{- define "ottla.external" -}}
type: {{ (.Values.external).type | default "" | quote }}
host: {{ (.Values.external).host | default "" | quote }}
port: {{ (.Values.external).port | default 9095 }}
{{- end -}}

{{/* Not empty if the pods have the init container `locate`. */}}
{{- define "ottla.locates" -}}
{{- if or (.Values.rack).nodeLabel (.Values.external).type }}true{{ end -}}
{{- end -}}

{{/* Takes the root and whether the node is a controller. */}}
{{- define "ottla.locateContainer" -}}
{{- $root := first . -}}
{{- $external := include "ottla.external" $root | fromYaml -}}
{{- $label := ($root.Values.rack).nodeLabel | default "" -}}
{{- if and $label (hasKey (include "ottla.givenSettings" $root | fromJson) "broker.rack") -}}
{{- fail "Set either rack.nodeLabel or broker.rack" -}}
{{- end -}}
name: locate
{{ include "ottla.scriptContainer" $root }}
{{ include "ottla.command" (list $root "kubernetes" "locate") }}
volumeMounts:
  - {name: location, mountPath: /run/ottla}
  - {name: locate-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
env:
  {{- include "ottla.podIdentity" . | nindent 2 }}
  - name: MACHINE
    valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
  {{- include "ottla.variables" (dict
    "NAMESPACE" $root.Release.Namespace
    "NODE_ID" (ternary "$(POD_INDEX)" "10$(POD_INDEX)" (last .))
    "RACK_LABEL" $label
    "EXTERNAL_TYPE" $external.type
    "EXTERNAL_HOST" $external.host
    "EXTERNAL_PORT" $external.port) | trim | nindent 2 }}
{{- end -}}

{{/* The token has a volume of its own, so that the server's container does not get it. */}}
{{- define "ottla.locateVolumes" -}}
- name: location
  emptyDir: {}
- name: locate-token
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end -}}
