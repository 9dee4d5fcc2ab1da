# -- The settings file of the service. Every key of docs/configuration.md works here. The chart reads ports, probes, the grace
# period and the network policy from these settings. Do not put passwords here: use `secrets`.
config:
  kafka:
    # Brokers to start from, as host:port. Required, here, in `configFrom.kafkaBrokers` or in `secrets.kafkaProperties`, unless
    # `config.clusters` names clusters.
    brokers: []
  log:
    format: json

# -- Settings from existing Secrets or ConfigMaps. Write each one as `secretKeyRef` or `configMapKeyRef` with `name` and `key`,
# as in the `valueFrom` of an environment variable. After a change, run `kubectl rollout restart`.
configFrom:
  # -- Brokers to start from, separated by commas. Replaces `config.kafka.brokers`.
  kafkaBrokers: {}
  # -- User name for SASL PLAIN and SCRAM. Replaces `config.kafka.sasl.username`.
  kafkaUsername: {}
  # -- Client id at the token endpoint. Replaces `config.kafka.sasl.oauth.client-id`.
  kafkaOAuthClientID: {}

# -- Existing Secrets in the namespace of the release. The chart mounts each one as files and sets the paths of these files in
# `config` (for example `config.tls.cert-file`). The service reads a changed Secret without a restart.
secrets:
  # -- Certificate and key of the gRPC port and the REST port, for `config.tls.enabled`. cert-manager and
  # `kubectl create secret tls` create such Secrets.
  serverTLS:
    # -- Name of the Secret.
    name: ""
    # -- Key of the certificate with its chain.
    certKey: tls.crt
    # -- Key of the private key.
    keyKey: tls.key
  # -- CA certificates that verify clients, for `config.tls.client-auth: require`.
  clientCA:
    # -- Name of the Secret.
    name: ""
    # -- Key of the CA certificates in PEM format.
    key: ca.crt
  # -- Bearer tokens, one `name:token` per line (`config.auth.token-file`).
  tokens:
    # -- Name of the Secret.
    name: ""
    # -- Key of the tokens.
    key: tokens
  # -- CA certificates that verify the OpenID Connect issuer (`config.auth.oidc.ca-file`).
  oidcCA:
    # -- Name of the Secret.
    name: ""
    # -- Key of the CA certificates in PEM format.
    key: ca.crt
  # -- Settings file of a Kafka client (`config.kafka.properties-file`). `config.kafka` overrides it.
  kafkaProperties:
    # -- Name of the Secret.
    name: ""
    # -- Key of the settings file.
    key: client.properties
  # -- CA certificates that verify the brokers (`config.kafka.tls.ca-file`).
  kafkaCA:
    # -- Name of the Secret.
    name: ""
    # -- Key of the CA certificates in PEM format.
    key: ca.crt
  # -- Client certificate for the brokers (`config.kafka.tls.cert-file` and `key-file`).
  kafkaClientTLS:
    # -- Name of the Secret.
    name: ""
    # -- Key of the certificate with its chain.
    certKey: tls.crt
    # -- Key of the private key.
    keyKey: tls.key
  # -- Password for SASL PLAIN and SCRAM (`config.kafka.sasl.password-file`).
  kafkaPassword:
    # -- Name of the Secret.
    name: ""
    # -- Key of the password.
    key: password
  # -- Token for SASL OAUTHBEARER (`config.kafka.sasl.token-file`).
  kafkaToken:
    # -- Name of the Secret.
    name: ""
    # -- Key of the token.
    key: token
  # -- Client secret for the token endpoint (`config.kafka.sasl.oauth.client-secret-file`).
  kafkaOAuthClientSecret:
    # -- Name of the Secret.
    name: ""
    # -- Key of the client secret.
    key: client-secret
  # -- CA certificates that verify the token endpoint (`config.kafka.sasl.oauth.ca-file`).
  kafkaOAuthCA:
    # -- Name of the Secret.
    name: ""
    # -- Key of the CA certificates in PEM format.
    key: ca.crt
  # -- Keytab for SASL GSSAPI, which is Kerberos (`config.kafka.sasl.kerberos.keytab-file`).
  kafkaKeytab:
    # -- Name of the Secret.
    name: ""
    # -- Key of the keytab.
    key: krb5.keytab

# -- Secrets of the Kafka clusters in `config.clusters`, by the name of the cluster. Each cluster can have the Secrets that begin with
# `kafka` in `secrets`, for example `{prod-eu: {kafkaPassword: {name: kafka-eu, key: password}}}`. It uses those in `secrets` for the rest.
clusterSecrets: {}

# -- The krb5.conf for all clusters whose `sasl.mechanism` in `config` is GSSAPI (`config.kafka.sasl.kerberos.config-file`). The
# service reads a changed krb5.conf without a restart.
kerberos:
  # -- Text of the krb5.conf.
  config: ""
  # -- Existing ConfigMap with the krb5.conf. Replaces `kerberos.config`.
  configMap:
    # -- Name of the ConfigMap.
    name: ""
    # -- Key of the krb5.conf.
    key: krb5.conf

# -- Rules that say which caller may look up which keys, as in the file of `config.auth.policy-file` (docs/security.md). The
# service reads a changed policy without a restart. If empty, every caller may look up every key.
policy: {}

# -- Container image.
image:
  # -- Registry and name of the image. Set it to the registry that you copied the image to.
  repository: ghcr.io/coordsvc/coordsvc
  # -- Tag. If empty, the chart's appVersion.
  tag: ""
  # -- Digest (`sha256:...`). Replaces the tag.
  digest: ""
  # -- When to pull the image: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # -- Secrets with credentials for the registry, as `- name: SECRET`.
  pullSecrets: []

# -- Replaces the chart's name in names and labels.
nameOverride: ""
# -- Replaces the name of the release and of the chart in the names of all objects.
fullnameOverride: ""

# -- Number of Pods, unless `autoscaling.enabled` is true. Pods share no state, so any number works.
replicaCount: 2

# -- How a rolling update replaces Pods.
rollingUpdate:
  # -- Maximum number or percentage of additional Pods.
  maxSurge: 25%
  # -- Maximum number or percentage of missing Pods.
  maxUnavailable: 0
# -- Seconds that a new Pod must be ready before the update stops the next old Pod. If null, `config.shutdown.drain-delay` plus
# 35 seconds. By then, gRPC clients have found the new Pod, because they resolve names at most every 30 seconds.
minReadySeconds: null
# -- Number of old ReplicaSets to keep for `kubectl rollout undo`.
revisionHistoryLimit: 3

# -- Seconds between the removal of a Pod from the Services and SIGTERM. Load balancers need this time to stop sending calls.
preStopSleepSeconds: 5
# -- Seconds until Kubernetes kills a stopping Pod. If null, 5 more than the sum of preStopSleepSeconds,
# `config.shutdown.drain-delay` and `config.shutdown.drain-timeout`. Below this sum, Kubernetes may kill a Pod during a slow call.
terminationGracePeriodSeconds: null

# -- CPU and memory of a Pod. The service keeps its heap below 90% of the memory limit (GOMEMLIMIT). It uses as many threads as
# the CPU limit allows.
resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 256Mi

# -- PodDisruptionBudget.
podDisruptionBudget:
  # -- Create it.
  enabled: true
  # -- Maximum number or percentage of Pods that node drains may evict at the same time.
  maxUnavailable: 1

# -- HorizontalPodAutoscaler. If enabled, the Deployment has no `replicas`.
autoscaling:
  # -- Create it.
  enabled: false
  # -- Minimum number of Pods.
  minReplicas: 2
  # -- Maximum number of Pods.
  maxReplicas: 10
  # -- Target CPU usage, in percent of `resources.requests.cpu`. null disables this metric.
  targetCPUUtilizationPercentage: 70
  # -- Target memory usage, in percent of `resources.requests.memory`. null disables this metric.
  targetMemoryUtilizationPercentage: null
  # -- More metrics, as in the HorizontalPodAutoscaler's `spec.metrics`.
  metrics: []
  # -- Scaling speed, as in the HorizontalPodAutoscaler's `spec.behavior`.
  behavior: {}

# -- Service.
service:
  # -- ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  # -- gRPC port.
  grpcPort: 9090
  # -- REST port.
  httpPort: 8080
  # -- Annotations.
  annotations: {}
  # -- Labels of only this Service, and not of the headless one.
  labels: {}
  # -- Pods to prefer: PreferClose, PreferSameZone or PreferSameNode, if the cluster supports it. If empty, no preference.
  trafficDistribution: ""
  # -- Source ranges that a LoadBalancer accepts.
  loadBalancerSourceRanges: []
  # -- A second Service with the suffix -headless. Its name resolves to the addresses of all Pods, so that gRPC clients can
  # balance calls with `dns:///...-headless:9090` and round_robin.
  headless:
    # -- Create it.
    enabled: true

# -- ServiceAccount. The Pods do not mount its token, because the service never calls the API server.
serviceAccount:
  # -- Create it.
  create: true
  # -- Name. If empty, the name of the release, or `default` if `create` is false.
  name: ""
  # -- Annotations.
  annotations: {}

# -- NetworkPolicy.
networkPolicy:
  # -- Create it. By default, it opens the gRPC, REST and admin ports to everybody and closes all others.
  enabled: true
  # -- Peers that may connect to the gRPC port, as in the NetworkPolicy's `from`. If empty, everybody.
  grpcFrom: []
  # -- Peers that may connect to the REST port. If empty, everybody.
  httpFrom: []
  # -- Peers that may connect to the admin port, which serves metrics. If empty, everybody. Kubelets can always connect.
  adminFrom: []
  # -- More rules, as in the NetworkPolicy's `spec.ingress`. Istio's ambient mode needs `- ports: [{port: 15008}]`.
  extraIngress: []
  # -- Connections that the Pods may open.
  egress:
    # -- Allow only DNS, the ports of the brokers and the KDC, and the ports of the issuer, the token endpoint and the collector in `config`. A
    # policy sees the ports of Pods, so a Service with another port than its Pods needs `extra`.
    enabled: false
    # -- Addresses of the brokers, as in the NetworkPolicy's `to`. If empty, all addresses.
    brokersTo: []
    # -- Ports that brokers advertise, in addition to the ports in `config.kafka.brokers`.
    brokerPorts: []
    # -- Addresses of the Kerberos KDCs, as in the NetworkPolicy's `to`. If empty, all addresses.
    kdcTo: []
    # -- Port of the KDCs. If a cluster uses GSSAPI, the policy allows it for TCP and UDP.
    kdcPort: 88
    # -- More rules, as in the NetworkPolicy's `spec.egress`.
    extra: []

# -- Ingresses. If the Pods use TLS (`config.tls.enabled`), most controllers need an annotation that says so.
ingress:
  # -- Ingress for REST.
  http:
    # -- Create it.
    enabled: false
    # -- IngressClass. If empty, the default of the cluster.
    className: ""
    # -- Annotations.
    annotations: {}
    # -- Labels.
    labels: {}
    # -- Host names.
    hosts: []
    # -- Path. coordsvc serves at `/`, so the controller must remove any other prefix from requests. docs/kubernetes.md has an
    # example.
    path: /
    # -- Exact, Prefix or ImplementationSpecific.
    pathType: Prefix
    # -- TLS, as in the Ingress's `spec.tls`.
    tls: []
  # -- Ingress for gRPC. Most controllers need TLS and an annotation (ingress-nginx:
  # `nginx.ingress.kubernetes.io/backend-protocol: GRPC`).
  grpc:
    # -- Create it.
    enabled: false
    # -- IngressClass. If empty, the default of the cluster.
    className: ""
    # -- Annotations.
    annotations: {}
    # -- Labels.
    labels: {}
    # -- Host names.
    hosts: []
    # -- Path. gRPC clients cannot add a prefix, so it must match the paths of the methods, such as
    # `/coordsvc.v1.CoordinatorService`, and the controller must not change them.
    path: /
    # -- Exact, Prefix or ImplementationSpecific.
    pathType: Prefix
    # -- TLS, as in the Ingress's `spec.tls`.
    tls: []

# -- Routes of the Gateway API.
gateway:
  # -- HTTPRoute for REST.
  httpRoute:
    # -- Create it.
    enabled: false
    # -- Annotations.
    annotations: {}
    # -- Labels.
    labels: {}
    # -- Gateways, as in the route's `spec.parentRefs`.
    parentRefs: []
    # -- Host names. If empty, the host names of the Gateway.
    hostnames: []
    # -- Path prefix. coordsvc serves at `/`, so the route removes any other prefix from requests. The Gateway must then support
    # the filter URLRewrite.
    path: /
  # -- GRPCRoute for gRPC.
  grpcRoute:
    # -- Create it.
    enabled: false
    # -- Annotations.
    annotations: {}
    # -- Labels.
    labels: {}
    # -- Gateways, as in the route's `spec.parentRefs`.
    parentRefs: []
    # -- Host names. If empty, the host names of the Gateway.
    hostnames: []

# -- Prometheus and Grafana. The monitors and alerts need the CRDs of the Prometheus operator.
metrics:
  # -- ServiceMonitor. It finds the Pods through the headless Service.
  serviceMonitor:
    # -- Create it.
    enabled: false
    # -- Labels that your Prometheus selects monitors by.
    labels: {}
    # -- Interval between scrapes. If empty, the default of your Prometheus.
    interval: ""
    # -- Timeout of a scrape. If empty, the default of your Prometheus.
    scrapeTimeout: ""
  # -- PodMonitor. It works without the headless Service.
  podMonitor:
    # -- Create it.
    enabled: false
    # -- Labels that your Prometheus selects monitors by.
    labels: {}
    # -- Interval between scrapes. If empty, the default of your Prometheus.
    interval: ""
    # -- Timeout of a scrape. If empty, the default of your Prometheus.
    scrapeTimeout: ""
  # -- PrometheusRule with the alerts of deploy/prometheus.
  prometheusRule:
    # -- Create it.
    enabled: false
    # -- Labels that your Prometheus selects rules by.
    labels: {}
    # -- Names of alerts to omit.
    disabledAlerts: []
  # -- ConfigMap with the dashboard of deploy/grafana, for Grafana's sidecar.
  dashboard:
    # -- Create it.
    enabled: false
    # -- Labels that the sidecar selects dashboards by.
    labels:
      grafana_dashboard: "1"
    # -- Annotations, for example the sidecar's annotation for a folder.
    annotations: {}

# -- Probes on the admin port. Readiness depends on Kafka, liveness does not.
probes:
  # -- Kubernetes starts the other probes after this one succeeds (`/livez`).
  startup:
    # -- Seconds between probes.
    periodSeconds: 1
    # -- Timeout of a probe, in seconds.
    timeoutSeconds: 1
    # -- Consecutive failures before Kubernetes restarts the Pod.
    failureThreshold: 30
  # -- The Services send calls only to ready Pods (`/readyz`).
  readiness:
    # -- Seconds between probes.
    periodSeconds: 2
    # -- Timeout of a probe, in seconds.
    timeoutSeconds: 1
    # -- Consecutive failures before the Pod is not ready.
    failureThreshold: 2
  # -- Kubernetes restarts a Pod if this probe fails (`/livez`).
  liveness:
    # -- Seconds between probes.
    periodSeconds: 10
    # -- Timeout of a probe, in seconds.
    timeoutSeconds: 3
    # -- Consecutive failures before Kubernetes restarts the Pod.
    failureThreshold: 3

# -- Security context of the Pod. The defaults meet the Pod Security Standard `restricted`. On OpenShift, set runAsUser,
# runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
# -- Security context of the container. The service writes no files.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# -- Labels of the Pods.
podLabels: {}
# -- Annotations of the Pods.
podAnnotations: {}
# -- Labels of all objects.
commonLabels: {}
# -- PriorityClass of the Pods.
priorityClassName: ""
# -- Labels that nodes must have.
nodeSelector: {}
# -- Taints that the Pods tolerate.
tolerations: []
# -- Affinity of the Pods.
affinity: {}
# -- How to spread the Pods. If null, over zones and nodes if possible. [] disables spreading.
topologySpreadConstraints: null

# -- More environment variables, such as GOMEMLIMIT or HTTPS_PROXY. Settings (COORDSVC_...) belong in `config` or
# `configFrom`, except `kafka.client-id` and those of `log`, `tracing`, `lookup`, `pool` and `limits`.
extraEnv: []
# -- More volumes.
extraVolumes: []
# -- More volume mounts for the service's container.
extraVolumeMounts: []
# -- More containers in the Pods.
extraContainers: []
# -- Containers that run before the service starts.
extraInitContainers: []
# -- More objects, as maps or as text. Both may contain template expressions.
extraObjects: []

# -- `helm test`.
tests:
  # -- Create the Pod for `helm test`. It checks that the release is ready and that every broker responds.
  enabled: true
