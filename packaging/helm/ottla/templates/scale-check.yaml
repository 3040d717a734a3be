{{- $name := printf "%s-scale-check" (include "ottla.name" .) }}
{{- /* An upgrade skips the check only if `lookup` works, and shows that all brokers stay. A rollback renders nothing anew. */}}
{{- $controllers := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" (include "ottla.name" .)) }}
{{- $brokers := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-broker" (include "ottla.name" .)) }}
{{- $allStay := and (not (empty $controllers)) (le (dig "spec" "replicas" 0 $brokers | int) (int .Values.broker.replicaCount)) }}
{{- $hook := dict
  "helm.sh/hook" (ternary "pre-rollback" "pre-upgrade,pre-rollback" $allStay)
  "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $pod := include "ottla.updaterPod" (list . "scale-check") | fromYaml }}
{{- $_ := set $pod.spec "restartPolicy" "Never" }}
{{- /* Argo CD also runs the hook before its first sync, when the ConfigMaps and Secrets may not exist. */}}
{{- $sources := $pod.spec.volumes }}
{{- range $pod.spec.volumes }}{{ $sources = concat $sources ((.projected).sources | default list) }}{{ end }}
{{- range (first $pod.spec.containers).env }}{{ $sources = append $sources (.valueFrom | default dict) }}{{ end }}
{{- range $sources }}
{{- range pick . "configMap" "secret" "configMapKeyRef" "secretKeyRef" }}{{ $_ := set . "optional" true }}{{ end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so `kubectl apply` needs a new name for each template.
  name: {{ $name }}-{{ toJson $pod | sha256sum | trunc 8 }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations: {{- toYaml $hook | nindent 4 }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 3600
  template: {{- toYaml $pod | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations: {{- toYaml $hook | nindent 4 }}
{{- $rules := "- {apiGroups: [apps], resources: [statefulsets], verbs: [list]}" }}
{{ include "ottla.grant" (dict "root" . "kind" "Role" "name" $name "account" $name "rules" $rules "annotations" $hook) }}
