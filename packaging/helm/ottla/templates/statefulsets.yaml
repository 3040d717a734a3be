{{- $name := include "ottla.name" . }}
{{- $scheme := ternary "HTTPS" "HTTP" (eq "true" (get (include "ottla.givenSettings" . | fromJson) "ottla.admin.tls" | trim | lower)) }}
{{- $locates := include "ottla.locates" . }}
{{- $voters := toString .Values.controller.replicaCount }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" $name) }}
{{- if ne $voters (dig "metadata" "annotations" "ottla/voters" $voters $installed) }}
{{- fail "controller.replicaCount cannot change, because the quorum is static. Add nodes with broker.replicaCount" }}
{{- end }}
{{- /* `rollingUpdate` is missing after `helm upgrade --reuse-values` from a chart without it. */}}
{{- $update := .Values.rollingUpdate | default dict }}
{{- range $role := list "controller" "broker" }}
{{- $nodes := get $.Values $role }}
{{- $isController := eq $role "controller" }}
{{- if $nodes.replicaCount }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $role }}
  labels: {{- include "ottla.labels" $ | nindent 4 }}
  annotations:
    ottla/voters: {{ quote $voters }}
    ottla/network-policy: {{ include "ottla.hasNetworkPolicy" $ | quote }}
    ottla/values: {{ include "ottla.valuesChecksum" $ | quote }}
    ottla/volume-size: {{ quote $nodes.persistence.size }}
spec:
  replicas: {{ $nodes.replicaCount }}
  serviceName: {{ $name }}-headless
  # The first node cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  # The updater replaces the pods. A rolling update would stop one while another is down.
  updateStrategy:
    type: OnDelete
    # Removes the field from a release of an earlier chart.
    rollingUpdate: null
  selector:
    matchLabels: {{- include "ottla.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
  template:
    metadata:
      labels: {{- include "ottla.labels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $role }}
        {{- include "ottla.podLabels" $ | nindent 8 }}
      annotations:
        checksum/config: {{ include "ottla.properties" $ | sha256sum | quote }}
        {{- with $.Values.podAnnotations }}{{ include "ottla.textMap" (list "podAnnotations" .) | nindent 8 }}{{ end }}
    spec:
      # An omitted name would be restored from the deprecated field serviceAccount.
      serviceAccountName: {{ include "ottla.serviceAccount" $ | default "default" | quote }}
      automountServiceAccountToken: {{ ($.Values.serviceAccount).automountToken | default false }}
      terminationGracePeriodSeconds: {{ $.Values.terminationGracePeriodSeconds | default 180 | int }}
      {{- include "ottla.podOptions" $ | nindent 6 }}
      {{- $spread := $.Values.topologySpreadConstraints }}
      {{- with ($.Values.rack).nodeLabel }}
      {{- $spread = $spread | default (list (dict "topologyKey" . "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway")) }}
      {{- end }}
      {{- with $spread }}
      {{- $own := dict "matchLabels" (set (include "ottla.selector" $ | fromYaml) "app.kubernetes.io/component" $role) }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $own) | toJson }}
        {{- end }}
      {{- end }}
      affinity:
        {{- with $.Values.affinity }}{{ toYaml . | nindent 8 }}{{ else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "ottla.selector" $ | nindent 20 }}
        {{- end }}
      {{- $addsUser := and $isController (include "ottla.scramSecret" $) }}
      {{- if or $.Values.initContainers $locates $addsUser }}
      initContainers:
      {{- end }}
      {{- with $.Values.initContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if $locates }}
        - {{ include "ottla.locateContainer" (list $ $isController) | indent 10 | trim }}
      {{- end }}
      {{- if $addsUser }}
        - name: first-user
          command:
            - bash
            - -c
            - | {{- $.Files.Get "files/first-user.sh" | trim | nindent 14 }}
          resources: {{- toYaml $nodes.resources | nindent 12 }}
          {{- include "ottla.container" (list $ $isController) | nindent 10 }}
            - name: SCRAM_MECHANISM
              value: {{ $.Values.scram.mechanism | default "SCRAM-SHA-512" }}
            # Optional, so that pods with a formatted volume start after the Secret was deleted.
            {{- range list "username" "password" }}
            - name: SCRAM_{{ upper . }}
              valueFrom: {secretKeyRef: {name: {{ include "ottla.scramSecret" $ | quote }}, key: {{ . }}, optional: true}}
            {{- end }}
      {{- end }}
      containers:
        - name: ottla
          {{- if $locates }}{{ include "ottla.command" (list $ "start") | nindent 10 }}{{ end }}
          {{- include "ottla.container" (list $ $isController) | nindent 10 }}
          ports:
            - {name: client, containerPort: 9092}
            {{- if $isController }}
            - {name: controller, containerPort: 9093}
            {{- end }}
            - {name: internal, containerPort: 9094}
            - {name: admin, containerPort: 9644}
            {{- if ($.Values.external).type }}
            - {name: external, containerPort: 9095}
            {{- end }}
            {{- if ($.Values.schemaRegistry).enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
          # Allows an hour for recovery after a crash.
          startupProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          # /syncz?once holds an update until the restarted node is back in its ISRs, and then equals /readyz.
          readinessProbe:
            httpGet: {path: {{ ternary "/syncz?once" "/readyz" (dig "waitForReplicas" true $update) | quote }}, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $nodes.resources | nindent 12 }}
        {{- with $.Values.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        {{- include "ottla.volumes" $ | nindent 8 }}
        {{- if $locates }}{{ include "ottla.locateVolumes" $ | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "ottla.text" (list (printf "%s.persistence.storageClass" $role) $nodes.persistence.storageClass) }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "ottla.initialSize" (list $ $role) | quote }}
{{- end }}
{{- end }}
