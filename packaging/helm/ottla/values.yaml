image:
  # Required. Build packaging/docker/Dockerfile, and push it to a registry of your own.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# An id from `ottla storage random-uuid`. The default is derived from the namespace and the release name.
clusterId: ""
clusterDomain: cluster.local

# Nodes that are both broker and controller, with ids from 0. Their number cannot change after the installation.
controller:
  replicaCount: 3
  persistence:
    size: 10Gi
    storageClass: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi

# Further nodes that are only brokers, with ids 100, 101 and so on. Run `ottla drain` before you remove one.
broker:
  replicaCount: 0
  persistence:
    size: 10Gi
    storageClass: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi

# on, read-only or off. The console has no login unless the cluster has one, and all pods can reach its port.
console:
  mode: "off"

# Settings of all nodes, such as `log.retention.hours: 24`. They go into a ConfigMap, so put passwords in a Secret.
config: {}
# A Secret to mount at /etc/kafka/secrets.
existingSecret: ""
extraEnvVars: []

podAnnotations: {}
nodeSelector: {}
tolerations: []
# The default prefers to put the nodes on different machines.
affinity: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
