{{/* The parts that the pods of the nodes, the updater and the scale check share. */}}

{{- define "ottla.image" -}}
{{- $repository := required "Set image.repository to an image that you have built: see docs/guide/kubernetes.md" .Values.image.repository -}}
{{ $repository }}:{{ include "ottla.text" (list "image.tag" .Values.image.tag) | default .Chart.AppVersion }}
{{- end -}}

{{- define "ottla.containerOptions" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* A command that runs scripts of files/ as one. Takes the root and their names. Kubernetes turns $$ back into $. */}}
{{- define "ottla.command" -}}
command:
  - bash
  - -c
  - |
    {{- range rest . }}{{ (first $).Files.Get (printf "files/%s.sh" .) | trim | replace "$" "$$" | nindent 4 }}{{ end }}
{{- end -}}

{{/* The fields of a container whose scripts use the Kubernetes API. */}}
{{- define "ottla.scriptContainer" -}}
image: {{ (.Values.updater).image | default (include "ottla.image" .) | quote }}
{{ include "ottla.containerOptions" . }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{ (.Values.updater).resources | default .Values.controller.resources | toJson }}
{{- end -}}

{{/* A map of variables as the entries of `env`. */}}
{{- define "ottla.variables" -}}
{{- range $name, $value := . }}
- {name: {{ $name }}, value: {{ toString $value | quote }}}
{{- end -}}
{{- end -}}

{{- define "ottla.podLabels" -}}
{{- with .Values.podLabels -}}
{{- range list "name" "instance" "component" "version" "managed-by" -}}
{{- if hasKey $.Values.podLabels (printf "app.kubernetes.io/%s" .) -}}
{{- fail (printf "podLabels must not have app.kubernetes.io/%s, which the chart sets" .) -}}
{{- end -}}
{{- end -}}
{{- include "ottla.textMap" (list "podLabels" .) -}}
{{- end -}}
{{- end -}}

{{- define "ottla.podOptions" -}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ include "ottla.text" (list "image.pullSecrets" .) | quote }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- include "ottla.textMap" (list "nodeSelector" .) | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
{{- $tolerations := deepCopy . }}
{{- range $tolerations }}
{{- if hasKey . "value" }}{{ $_ := set . "value" (include "ottla.text" (list "A value in tolerations" .value)) }}{{ end }}
{{- end }}
tolerations: {{- toYaml $tolerations | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The volumes with the settings and credentials. */}}
{{- define "ottla.volumes" -}}
- name: config
  configMap: {name: {{ include "ottla.name" . }}}
{{- with include "ottla.text" (list "existingSecret" .Values.existingSecret) }}
- name: secrets
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- with .Values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end -}}

{{- define "ottla.volumeMounts" -}}
- {name: config, mountPath: /mnt/shared/config, readOnly: true}
{{- if .Values.existingSecret }}
- {name: secrets, mountPath: /etc/kafka/secrets, readOnly: true}
{{- end }}
{{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end -}}
