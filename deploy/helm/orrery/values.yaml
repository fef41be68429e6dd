# docs/operate/kubernetes.md explains these values, and values.schema.json checks them.

# The number of pods. Each runs one store, with its shards.
stores: 3
# The processes of each pod, each of which uses one core: a number, or auto for the whole CPUs under `resources`.
shards: 1

image:
  # Required: where you have pushed the image of deploy/container/Containerfile.
  repository: ""
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Set exactly one of secret, issuer and insecure.
tls:
  # A Secret with ca.pem, store-any.pem, store-any.key, user-root.pem and user-root.key, as `orrery cert` writes them.
  secret: ""
  # An issuer of cert-manager that signs with a CA of this cluster's own.
  issuer: ""
  issuerKind: Issuer
  # Further names by which clients reach the stores. Only with an issuer.
  hosts: []
  # Neither TLS nor users: whoever reaches a pod controls the cluster.
  insecure: false

encryption:
  # A Secret whose entry master.key encrypts the volumes and the backups.
  secret: ""

# Whether the installation founds the cluster. Under Argo CD every sync is an installation, so turn it off after the first.
init: true

# Pods that start while this is set wait instead of running their stores, so that offline commands can open the data.
repair: false

# Keys of the cluster file by section, such as `storage: {compress: true}`. Those of `placement` and `redis` change online.
settings: {}

# Neither can be changed after the installation.
volume:
  size: 100Gi
  # Empty: the default class.
  storageClass: ""

# Of a store, which fits its caches to the memory limit.
resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {memory: 4Gi}

# Of the jobs and the backup follower.
toolResources:
  requests: {cpu: 100m, memory: 256Mi}

# Lets several stores run on one node, whose loss may then lose data. For trials only.
shareNodes: false
nodeSelector: {}
tolerations: []

# These apply to all pods of the release.
podAnnotations: {}
# A ServiceAccount that exists, such as one with a web identity for S3. The pods need no rights in Kubernetes.
serviceAccountName: ""
priorityClassName: ""
# The ids of the user and of the group that owns the volumes. Choose them before the installation.
runAsUser: 100
runAsGroup: 101

# For Redis and TiKV clients outside Kubernetes.
external:
  # Not empty: each store gets a Service of its own, and tells all clients the name POD.DOMAIN, which you point to that Service.
  domain: ""
  type: LoadBalancer
  # Added to those Services. In the values, $(HOST) stands for the store's name.
  annotations: {}

# How long a store that was told to stop waits until the others can do without it.
stopWaitSeconds: 600

clusterDomain: cluster.local

backup:
  # Runs `orrery backup follow`.
  follow: false
  # Seconds between its full backups. 0: only the first one.
  fullEverySeconds: 0
  # It removes what is not needed to restore the last so many days. 0: it removes nothing.
  keepDays: 0
  # The location is either a PersistentVolumeClaim that exists, or s3://BUCKET/PREFIX.
  claim: ""
  url: ""
  # A Secret whose entries become environment variables, such as AWS_ACCESS_KEY_ID.
  secret: ""
  # Further arguments of the command.
  flags: []

restore:
  # A time, a timestamp in quotes, or `latest`. The installation restores that moment from the location under `backup`.
  to: ""
  # Further arguments of `orrery restore`.
  flags: []

monitoring:
  # A PodMonitor and a PrometheusRule for the Prometheus operator. Anyone who reaches a store may then read its metrics.
  prometheus: false
  # A ConfigMap with the dashboard, for Grafana's sidecar.
  dashboard: false
  # Added to these objects, so that the operator selects them.
  labels: {}
