# group: strong mode, which loses no acknowledged write. sentinel: a primary, replicas and sentinels. cluster: shards.
# strong-cluster: shards that are groups. A release keeps its mode.
mode: group
# The name by which clients ask for the primary, in the modes group and sentinel.
primaryName: main

image:
  # The default image, not the slim one: the chart's scripts need Bash and redis-cli.
  repository: seawall
  # By default the chart's appVersion.
  tag: ""
  # sha256:..., which replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # The names of Secrets.
  pullSecrets: []

# One password for the data, the sentinel port and the metrics.
auth:
  enabled: true
  # A Secret that has the password. Without one, the chart generates a password and keeps it in upgrades.
  # Tools that only render the chart, such as Argo CD, must name one, since they would generate a new password each time.
  existingSecret: ""
  existingSecretKey: password
  # Whether users of ACL SETUSER are replicated and stored with the data (`acl-shared`): true, false or auto.
  # With auto, `helm install` turns it on unless the image is too old for it, and an upgrade keeps what the release has.
  # With tools that only render the chart, a release that runs without them must set true or false.
  sharedUsers: auto

tls:
  # A Secret with tls.crt, tls.key and ca.crt. With it, all ports and links have only TLS.
  # The certificate must be valid for servers and for clients. To turn TLS on or off, all pods must stop.
  existingSecret: ""
  # Whether clients need a certificate of that authority, too.
  authClients: false

# The Service NAME, where clients ask for the primary or the slots. The answer names a pod, which the client must be able to reach.
service:
  # ClusterIP (the default), NodePort or LoadBalancer.
  type: ""
  annotations: {}
  # These two are for the type LoadBalancer.
  loadBalancerClass: ""
  loadBalancerSourceRanges: []

# The Service NAME-primary, which leads to the primary. For clients that know no sentinels.
proxy:
  enabled: false
  # builtin: the members' own proxy ports, which keep connections open in a failover. Prefer it in the mode group, the only one that has it.
  # haproxy: pods of HAProxy, which closes them. The manual's page on Kubernetes has the steps for changing a running release.
  kind: haproxy
  # As `service` above.
  service: {type: "", annotations: {}, loadBalancerClass: "", loadBalancerSourceRanges: []}
  # The rest is only for HAProxy.
  replicas: 2
  image: haproxy:3.2
  # For each of its pods.
  maxConnections: 9000
  resources:
    requests: {cpu: 100m, memory: 64Mi}

# The Service NAME-console, port 8001, for an ingress of yours that ends TLS. Users log in as at the servers.
console:
  enabled: false
  # Required: the address in the browser, https://HOST or https://HOST/PATH.
  publicUrl: ""
  allowWrites: false
  # The `from` of a NetworkPolicy, such as the namespace of your ingress. If it is empty, all pods may connect.
  allowFrom: []
  # As `service` above.
  service: {type: "", annotations: {}, loadBalancerClass: "", loadBalancerSourceRanges: []}
  resources:
    requests: {cpu: 50m, memory: 64Mi}

backup:
  # As in a crontab, such as "0 3 * * *". Without one there are no backups. It needs existingClaim or s3.
  schedule: ""
  timeZone: Etc/UTC
  # A PersistentVolumeClaim of yours, and the number of backups that stay on it.
  existingClaim: ""
  keep: 7
  s3:
    # s3://BUCKET/PREFIX. Nothing is deleted there: give the bucket a lifecycle rule.
    url: ""
    # A Secret whose keys become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Not needed if serviceAccount has a role.
    existingSecret: ""
    # Further variables, such as AWS_REGION, AWS_ENDPOINT_URL_S3 or HTTPS_PROXY.
    env: {}
    # The encryption that the bucket's policy demands: AES256 or aws:kms. The key is only for aws:kms.
    sse: ""
    sseKmsKeyId: ""
    # Such as STANDARD_IA.
    storageClass: ""
  # Only the pods of backups run with it.
  serviceAccount:
    create: false
    # Without create, an account of yours. With it, the default is the name of the CronJob.
    name: ""
    # Such as eks.amazonaws.com/role-arn.
    annotations: {}
  # For all attempts of one backup.
  timeoutSeconds: 21600
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  # For example the authority of your store, whose file AWS_CA_BUNDLE then names in s3.env.
  extraVolumes: []
  extraVolumeMounts: []

# The audit log of servers and sentinels.
audit:
  enabled: false
  # By default the records go to the container's log. A file needs a volume in extraVolumes, and something that rotates it.
  path: /dev/stderr
  # Any of login, denied, admin, write and read. By default the first three.
  events: []
  # Limits write and read to these users.
  users: []

group:
  # In the mode strong-cluster, of each shard.
  members: 3

sentinel:
  # The primary and its replicas.
  servers: 3
  sentinels: 3
  downAfterMilliseconds: 5000
  failoverTimeoutMilliseconds: 15000
  # More lines for sentinel.conf.
  config: ""
  resources:
    requests: {cpu: 50m, memory: 64Mi}
  # As those of the servers, below.
  initContainers: []
  sidecars: []
  extraVolumes: []
  extraVolumeMounts: []

cluster:
  # An upgrade that changes it moves the slots, so give helm a --timeout that allows for that. The mode cluster needs 3.
  shards: 3
  # The rest is only for the mode cluster.
  replicasPerShard: 1
  # The bus has no password. This NetworkPolicy admits only the release's own pods to it.
  networkPolicy: true

# Makes the release an active-active region, in the mode group or sentinel. The manual's page on Kubernetes has the steps.
# All regions need the same password in auth.existingSecret, and with TLS certificates of the same authority.
region:
  # 1 to 32 letters, digits, - and _.
  name: ""
  # For each other region, the address of each of its servers, as in {us: ["us-0.example.com:6379", "us-1.example.com:6379"]}.
  peers: {}
  # Peers reach each server at the Service POD-region, also while its pod is not ready. The values are those of `service` above.
  # In an annotation, {pod} stands for the pod's name.
  service: {type: "", annotations: {}, loadBalancerClass: "", loadBalancerSourceRanges: []}
  # An upgrade that removes or changes the name is refused without this.
  allowChange: false

# Fewer members, sentinels or replicas of a shard are refused without this. They must be taken out first.
allowScaleDown: false
# An upgrade that would stop a pod while another is not ready is refused without this.
allowUnreadyPods: false

# More lines for the servers, as in redis.conf.
config: ""

resources:
  requests: {cpu: 250m, memory: 256Mi}
# If `resources` has a memory limit, `maxmemory` is this part of it. A line in `config` overrides that.
maxmemoryPercent: 60

# The container beside each server that brings it into its group or cluster, and the Jobs that move slots and check upgrades.
# By default they request little and have no CPU limit. If `resources` has a CPU limit, they have limits that equal their requests:
# 100m and 64Mi for join, 250m and 256Mi for a Job.
join:
  resources: {}
jobs:
  resources: {}

# Further containers for the servers' pods. Without `image` or `securityContext`, they get those of the server.
# An init container without `resources` and `restartPolicy` also gets the server's resources.
initContainers: []
sidecars: []
# Further volumes for the servers' pods, and where the servers mount them. The chart's own are data, chart, run, tls and flex.
extraVolumes: []
extraVolumeMounts: []

# Kubernetes does not let an upgrade change these.
storage:
  size: 8Gi
  sentinelSize: 1Gi
  className: ""

# More data than memory: values that are seldom used go to a volume on an SSD. It is no persistence, and goes with its pod.
# It needs a memory limit in `resources`, or `maxmemory` in `config`. `storage.size` must still hold all data.
flex:
  enabled: false
  # In Gi or Ti: about 1.8 times the data of one server. The file may take 90 % of it.
  size: 16Gi
  # claim: a volume of the class className. emptyDir: the node's own disk.
  volume: claim
  className: ""

spread:
  # Whether members, sentinels, or the copies of the same data must run on different nodes: required or preferred.
  nodes: required
  # Pods are spread over the values of this label, as far as possible.
  zoneLabel: topology.kubernetes.io/zone
# nodeAffinity applies to all pods. podAffinity and podAntiAffinity apply to servers and sentinels, in addition to spread.nodes.
affinity: {}
# For servers, sentinels and the proxy. Without a labelSelector, a constraint counts the pods of the same StatefulSet or Deployment.
# It replaces the chart's own one with the same topologyKey and whenUnsatisfiable.
topologySpreadConstraints: []

# Lets a drain evict only one server and one sentinel at a time.
disruptionBudget: true
# Must cover the handover of a primary (`shutdown-timeout`: 10 s, with Sentinel 30 s) and a save.
terminationGracePeriodSeconds: 120

# These need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  prometheusRule: false
  # The labels by which your Prometheus selects them.
  labels: {}

clusterDomain: cluster.local
# The start of all names. By default it is RELEASE-seawall, and RELEASE-ALIAS for a dependency with an alias.
# Helm lets a running deployment keep its name. Tools that only render the chart, such as Argo CD, cannot see what runs.
# The manual's page on Kubernetes has the steps for upgrading a dependency with an alias there.
fullnameOverride: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
