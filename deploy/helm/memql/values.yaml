image:
  # Required. No image is published: build deploy/Dockerfile, and push it to your registry.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The names by which clients reach the server. Those of the service and the pods are added.
hosts: []

# Addresses or networks of the ingress controller, whose header X-Forwarded-For names the client.
trustedProxies: []

# More than one needs `cluster.etcd`.
replicas: 1

cluster:
  # Members of an etcd that you run, such as [etcd-0.etcd:2379]. Never that of Kubernetes itself.
  etcd: []
  # The archive is a bucket, such as s3://bucket/folder, or else an existing claim with ReadWriteMany.
  archive: ""
  archiveClaim: ""
  # An existing secret whose key `keys.secret` has 32 random bytes.
  secretName: ""

# Backups of a single server go to a bucket, or else to an existing claim.
backup:
  target: ""
  claim: ""

metrics:
  # An existing secret whose key `token` can read /metrics and nothing else.
  secretName: ""
  # Needs the Prometheus Operator, and `secretName`.
  serviceMonitor:
    enabled: false
    labels: {}

# Routes `hosts` to the service. Pods serve plain HTTP, so TLS ends here. The first host is the default of
# `auth.public_url`.
ingress:
  enabled: false
  className: ""
  # Added to those that let ingress-nginx pass `requests.body_bytes` and wait for 300 seconds.
  annotations: {}
  # Required: an existing secret with the certificate.
  tlsSecretName: ""

# The same with the Gateway API, in place of an ingress. The gateway must pass bodies of `requests.body_bytes`.
httpRoute:
  enabled: false
  # Required: listeners with TLS, such as [{name: public, namespace: gateways, sectionName: https}].
  parentRefs: []

# An existing service account for the pods, such as one to which your cloud gives the role for a bucket.
serviceAccountName: ""

# Any other settings by their full names, such as `limits.read_rows: 500`. `memql settings` lists them.
settings: {}

# For what is not a setting: keys of APIs and buckets, and the variables of OpenTelemetry.
envFrom: []

# For files that settings name, such as the certificates for etcd.
volumes: []
volumeMounts: []

# The data directory needs a block volume: SQLite's locks are unreliable on a network file system.
storage:
  size: 20Gi
  className: ""

resources:
  requests:
    cpu: "1"
    memory: 2Gi

nodeSelector: {}
tolerations: []
