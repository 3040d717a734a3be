{{- if (.Values.clusterFile).content }}
{{- $name := printf "%s-apply" (include "ottla.name" .) }}
{{- $pod := include "ottla.updaterPod" (list . "apply") | fromYaml }}
{{- $_ := set $pod.spec "restartPolicy" "Never" }}
{{- $_ := unset $pod.spec "serviceAccountName" }}
{{- $_ := set $pod.spec "automountServiceAccountToken" false }}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes (dict "name" "cluster-file" "configMap" (dict "name" $name))) }}
{{- $container := first $pod.spec.containers }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "cluster-file" "mountPath" "/etc/ottla")) }}
{{- /* The first argument after the script of `bash -c` is its name. */}}
{{- $_ := set $container "args" (prepend (.Values.clusterFile.options | default list) "apply") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
data:
  cluster.yaml: {{ toJson .Values.clusterFile.content }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so `kubectl apply` needs a new name for each file.
  name: {{ $name }}-{{ toJson $pod | sha256sum | trunc 8 }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template: {{- toYaml $pod | nindent 4 }}
{{- end }}
