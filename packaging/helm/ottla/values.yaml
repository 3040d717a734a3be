image:
  # Required. Build packaging/docker/Dockerfile, and push it to a registry of your own.
  repository: ""
  # The default is the chart's appVersion. Put a tag such as "1.10" or "20261226" in quotes.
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
    # A larger size grows the volumes.
    size: 10Gi
    # The size at the installation. Only tools that apply the output of `helm template` need it, to grow volumes.
    initialSize: ""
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
    initialSize: ""
    storageClass: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi

rollingUpdate:
  # A restarted pod becomes ready only when its replicas are in sync again. Set false for an image without /syncz.
  waitForReplicas: true
  # Leaves the pods of the further brokers as they are.
  holdBrokers: false
  # Restarts a node although partitions with too few replicas pause. All replicas and voters must still be in sync.
  allowPauses: false

# The pod that replaces outdated pods, and the Job that checks a scale-down.
updater:
  # A whole reference. The default is the nodes' image.
  image: ""
  # The path of client properties for the listener INTERNAL. The default is the login of the nodes.
  commandConfig: ""
  podAnnotations: {}
  resources:
    requests:
      cpu: 10m
      memory: 64Mi

# The listener EXTERNAL, with a Service for each node and one for bootstrapping. Give it a protocol in listener.security.protocol.map.
external:
  # LoadBalancer, NodePort, or ClusterIP behind a proxy. Empty means no such listener.
  type: ""
  # The advertised host, such as "kafka-{id}.example.com". The default is the address of the load balancer or the machine.
  host: ""
  port: 9095
  # {id} stands for the node id, or for "bootstrap".
  annotations: {}
  # The networks that a load balancer admits.
  sourceRanges: []

# The Service of the listener CLIENT and the schema registry.
service:
  # Empty means ClusterIP. Another type opens both outside Kubernetes, even without a login.
  type: ""
  annotations: {}

rack:
  # The label of a Kubernetes node that becomes broker.rack, such as topology.kubernetes.io/zone.
  nodeLabel: ""

# Serves the schema registry on port 8081. It has no login unless the cluster has one.
schemaRegistry:
  enabled: false

# The nodes' account. Without a name, one is also created for annotations, `rack` or `external`.
serviceAccount:
  create: false
  name: ""
  annotations: {}
  # Gives the server a token for the Kubernetes API, as config providers for Secrets need.
  automountToken: false

# on, read-only or off. The console has no login unless the cluster has one, and all pods can reach its port.
console:
  mode: "off"

# Settings of all nodes, such as `log.retention.hours: 24`. They go into a ConfigMap, so put passwords in a Secret.
# Write backslashes and line breaks as they should arrive, without the escapes of a properties file.
config: {}
# A Secret to mount at /etc/kafka/secrets.
existingSecret: ""
# A `value` arrives as typed. In a KAFKA_* setting, text from `valueFrom` or $(NAME) is read as a line of a properties file.
extraEnvVars: []

# The topics, users, ACLs and quotas, which a Job applies after each installation and upgrade.
clusterFile:
  # The text of a file for `ottla apply`, as with `--set-file clusterFile.content=cluster.yaml`.
  content: ""
  # Further options of `ottla apply`, such as --fit, --prune or --accept-loss.
  options: []

# The first user of a new cluster.
scram:
  # A Secret with the keys `username` and `password`.
  existingSecret: ""
  # SCRAM-SHA-256 or SCRAM-SHA-512.
  mechanism: SCRAM-SHA-512

# Closes the ports of the listeners CONTROLLER (9093) and INTERNAL (9094) to pods outside the release.
networkPolicy:
  # true, false or auto. With auto, the release has the policy if clientPeers is not empty.
  enabled: auto
  # The peers that reach all other ports, as in a NetworkPolicy's `from`. `[{namespaceSelector: {}}]` means every pod.
  clientPeers: []
  # Further peers that reach the three listeners, such as tools that use --bootstrap-controller.
  innerPeers: []

podAnnotations: {}
podLabels: {}
priorityClassName: ""
terminationGracePeriodSeconds: 180
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []
# A constraint without a labelSelector counts the pods of its StatefulSet. The default prefers different racks.
topologySpreadConstraints: []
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
