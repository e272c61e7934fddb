# See docs/guides/kubernetes.md in the repository.

# Three pods keep their majority if any one fails. At most 100.
# null leaves the number to an autoscaler.
replicaCount: 3

image:
  repository: ghcr.io/murmurate/murmurate
  tag: ""     # default: the chart's appVersion
  digest: ""  # sha256:...; replaces the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Replaces the name of the Service and the other objects.
fullnameOverride: ""

# The configuration file (docs/reference/configuration.md), without addresses and secrets.
# Changes to policies and to the settings marked "live" there reload in the running
# pods. Any other change replaces the pods one at a time.
config:
  # If there are none, a policy named default allows 100/min for each key.
  policies: []

# A ConfigMap of yours with further policies, one per key, such as login.yaml.
policiesConfigMap: ""

# Answers Redis clients on this port of the Service (docs/reference/redis.md).
redis:
  enabled: false
  port: 6379

# Serves Envoy's rate limit service on this port of the Service (docs/reference/envoy.md). It
# needs one source of rules: domains, domainsConfigMap or config.grpc.xds.
grpc:
  enabled: false
  port: 8081
  domains: {}           # the text of each rule file, by a name such as edge.yaml
  domainsConfigMap: ""  # a ConfigMap of yours, with one rule file per key
  # A Secret with ca.crt. If set, this port alone requires a client certificate from
  # that authority. It needs tls.existingSecret.
  clientCASecret: ""

# A volume per pod keeps counts, bans and overrides when all pods stop. Quotas need it.
# Kubernetes does not let an upgrade change the size or the class.
persistence:
  # true runs a StatefulSet, and false a Deployment without volumes. If it is not set,
  # helm install gives the pods volumes, and helm upgrade keeps them. Set it for a release
  # that has none, and with Argo CD or helm template, which cannot see the release.
  enabled: null
  size: 1Gi
  storageClass: ""  # default: the cluster's default class

# With persistence, what keeps a rollout from stopping a pod while another is not ready:
#   helm             helm upgrade fails if it would start such a rollout.
#   admissionPolicy  The API server holds any such rollout. It needs Kubernetes 1.30, and
#                    the right to create a ValidatingAdmissionPolicy.
#   none             Nothing.
rolloutGuard: helm

secret:
  # A Secret of yours with the keys cluster-secret, identity-key and admin-token.
  # If empty, the chart generates one. Required with Argo CD or helm template.
  existingSecret: ""
  # Requires the token in the key check-token on every route but the probes. If it is not
  # set, helm install requires the token, and helm upgrade keeps it. Set it for a release that has
  # none, and with Argo CD or helm template, which cannot see the release. With false, checks need
  # no token, unless config.http.tokens has an entry.
  requireCheckToken: null
  # Also accepts peers that use the key secondary-secret, during a rotation.
  acceptSecondary: false

# A Secret of yours for the named tokens in config.http.tokens. Each is under the key that is its
# name, so the entries need no token_file.
tokensSecret: ""

tls:
  # A Secret with tls.crt and tls.key. If set, the API and the Redis and gRPC ports use TLS.
  existingSecret: ""

service:
  type: ClusterIP  # NodePort and LoadBalancer need a token
  port: 7380
  annotations: {}

# Only the release's own pods may reach the gossip and peer ports.
networkPolicy:
  enabled: true
  # Who may call the API and the Redis and gRPC ports, as NetworkPolicy peers.
  # Default: pods in this namespace.
  clients:
    - podSelector: {}
  # Who else may call the API when podMonitor or scrapeAnnotations is on.
  scrapers:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  # linkerd or istioAmbient also admits the port through which that mesh tunnels (4143 or 15008).
  # The clients and scrapers can then reach every TCP port of the pods that the mesh carries.
  mesh: none

# Whether pod annotations keep the gossip and peer ports out of Istio's and Linkerd's sidecars.
# For a release that runs in a mesh, first read docs/guides/kubernetes.md#bypass-a-service-mesh.
#   auto    helm install adds the ports, and helm upgrade keeps those that the release has.
#           Argo CD and helm template cannot see the release, and add none.
#   always  The ports are added to any that podAnnotations lists.
#   never   Only podAnnotations applies.
meshBypass: auto

metrics:
  # Adds prometheus.io annotations to the pods.
  scrapeAnnotations: false
  # Needs the Prometheus Operator.
  podMonitor:
    enabled: false
    labels: {}             # those that your Prometheus selects, such as release
    interval: 15s
    # A key that holds exactly one token. It is in the chart's Secret or secret.existingSecret,
    # or in tokensSecret if secret.requireCheckToken is false.
    tokenKey: check-token
    tlsConfig: {}          # with tls: how to verify the pods

# How long a terminating pod keeps serving while load balancers stop using it.
shutdownDelaySeconds: 5
# How long it may then take to hand off its counters and stop. The termination
# grace period is the sum of both, plus 5 seconds.
shutdownTimeoutSeconds: 20

# A node sizes its table from the memory limit (docs/reference/failures.md#memory). There is no
# CPU limit, because a throttled node delays the checks of its keys.
resources:
  requests:
    cpu: 250m
    memory: 256Mi
  limits:
    memory: 256Mi

# Lets Kubernetes evict one pod at a time.
podDisruptionBudget:
  enabled: true

# The chart supplies the probes' requests. Only the readiness probe asks /readyz, which
# can fail for 45 s while a new pod waits for its cluster.
startupProbe:
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 60
livenessProbe:  # peers take over from a stalled pod, so a restart can wait
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3

# ScheduleAnyway prefers an even spread over zones, and DoNotSchedule requires it.
zoneSpread: ScheduleAnyway
topologySpreadConstraints: []  # replaces zoneSpread
affinity: {}                   # replaces the preference for one pod per machine
nodeSelector: {}
tolerations: []
priorityClassName: ""
serviceAccountName: ""         # no token is mounted

# These meet the restricted Pod Security Standard. If your platform assigns the
# IDs, as OpenShift does, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
