{{- $name := include "ottla.name" . }}
{{- $host := printf "$(POD_NAME).%s" (include "ottla.domain" .) }}
{{- $scheme := ternary "HTTPS" "HTTP" (eq "true" (get .Values.config "ottla.admin.tls" | toString | lower)) }}
{{- $voters := toString .Values.controller.replicaCount }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" $name) }}
{{- if ne $voters (dig "metadata" "annotations" "ottla/voters" $voters $installed) }}
{{- fail "controller.replicaCount cannot change, because the quorum is static. Add nodes with broker.replicaCount" }}
{{- end }}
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
spec:
  replicas: {{ $nodes.replicaCount }}
  serviceName: {{ $name }}-headless
  # The first node cannot become ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "ottla.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
  template:
    metadata:
      labels: {{- include "ottla.labels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $role }}
      annotations:
        checksum/config: {{ include "ottla.properties" $ | sha256sum | quote }}
        {{- with $.Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 180
      securityContext: {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      {{- with $.Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with $.Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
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
      containers:
        - name: ottla
          {{- $repository := required "Set image.repository to an image that you have built: see docs/install.md" $.Values.image.repository }}
          image: "{{ $repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: CLUSTER_ID
              value: {{ include "ottla.clusterId" $ | quote }}
            - name: KAFKA_NODE_ID
              value: {{ ternary "$(POD_INDEX)" "10$(POD_INDEX)" $isController | quote }}
            - name: KAFKA_PROCESS_ROLES
              value: {{ ternary "broker,controller" "broker" $isController }}
            - name: KAFKA_LISTENERS
              value: CLIENT://:9092,INTERNAL://:9094{{ if $isController }},CONTROLLER://:9093{{ end }}
            - name: KAFKA_ADVERTISED_LISTENERS
              value: CLIENT://{{ $host }}:9092,INTERNAL://{{ $host }}:9094{{ if $isController }},CONTROLLER://{{ $host }}:9093{{ end }}
            {{- with $.Values.extraEnvVars }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: client, containerPort: 9092}
            {{- if $isController }}
            - {name: controller, containerPort: 9093}
            {{- end }}
            - {name: internal, containerPort: 9094}
            - {name: admin, containerPort: 9644}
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
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $nodes.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            {{- if $.Values.existingSecret }}
            - {name: secrets, mountPath: /etc/kafka/secrets, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- with $.Values.existingSecret }}
        - name: secrets
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $nodes.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $nodes.persistence.size }}
{{- end }}
{{- end }}
