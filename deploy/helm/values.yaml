image:
  repository: spanhouse
  tag: ""  # by default, the version of the chart. Quote a tag such as "1.10", which YAML would read as 1.1
  pullPolicy: IfNotPresent
imagePullSecrets: []
# Replaces the official image of kubectl, with which an upgrade stops the old collectors and query services.
kubectlImage: ""

# These change the names of all objects. Set them at the installation, because a renamed pod gets a new volume.
nameOverride: ""
fullnameOverride: ""

# Options of Spanhouse, with the names of its configuration file. A change restarts the pods.
options:
  access: required
  log_format: json

# Listen on IPv6 too. A cluster whose pods have IPv6 addresses needs this.
ipv6: false

# Files in /etc/spanhouse by name, for options such as `alerting_file`. Spanhouse reloads them without a restart.
files: {}

# Without a URL, one pod runs everything with the embedded engine.
clickhouse:
  url: ""
  database: spanhouse
  user: spanhouse
  passwordSecret: ""  # the name of an existing secret
  passwordKey: password

# The volume of the embedded engine, or that of each collector for its WAL. An upgrade cannot change these values.
persistence:
  size: 20Gi
  storageClass: ""
  existingClaim: ""  # replaces the two values above

# The services for the web UI and for OTLP.
service:
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []
  otlp: {}  # those of the three values above that differ for OTLP

embedded:
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 3Gi}

# These two run with a ClickHouse server.
collector:
  replicas: 1
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 1Gi}
query:
  replicas: 2
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}

# An agent on each node. It mounts directories of the host, so the namespace must allow `privileged` pods.
agent:
  enabled: false
  options: {}  # those of spanhouse-agent; by default, it reports to this release from the location `kubernetes`
  tokenSecret: ""  # the name of an existing secret with the key `token`
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 192Mi}
  nodeSelector: {kubernetes.io/os: linux}
  tolerations:
  - operator: Exists
  priorityClassName: ""
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# An ingress for the web UI and the APIs. It takes its host and path from `options.public_url`.
ingress:
  enabled: false
  className: ""
  tlsSecret: ""
  annotations: {}

# These apply to all pods.
podAnnotations: {}
podLabels: {}

# These apply to all pods but the agents.
serviceAccount:
  create: false
  name: ""
  annotations: {}
  automount: false  # Spanhouse itself does not use the Kubernetes API
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
