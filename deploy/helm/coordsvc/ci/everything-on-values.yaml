# Every feature that can be on beside the others.
nameOverride: coordinators
fullnameOverride: kafka-coordinators
config:
  kafka:
    brokers: ["[2001:db8::1]:9092", kafka-1:19092]
    tls:
      enabled: true
  lookup:
    max-keys: 1000000
  grpc:
    address: "0.0.0.0:50051"
  http:
    address: "[::]:8443"
  admin:
    address: ":9100"
    pprof: true
  tls:
    enabled: true
    client-auth: require
  auth:
    oidc:
      issuer: https://issuer.example/realms/prod
      audience: [coordsvc]
      subjects: ["8f2c1d34-5b6a-4e7f-9a01-2c3d4e5f6a7b"]
  limits:
    max-waiting-keys: 100000000
  tracing:
    endpoint: http://otel-collector.observability:4318
    sample-ratio: 0.5
  shutdown:
    drain-delay: 1m30s
    drain-timeout: 1.5m
secrets:
  serverTLS: {name: server, certKey: chain.pem, keyKey: key.pem}
  clientCA: {name: clients}
  tokens: {name: callers}
  kafkaCA: {name: kafka}
policy:
  rules:
    - callers: ["token:dashboard"]
      prefixes: [""]
image:
  digest: sha256:1111111111111111111111111111111111111111111111111111111111111111
  pullSecrets:
    - name: registry
rollingUpdate:
  maxSurge: 2
  maxUnavailable: 10%
minReadySeconds: 100
autoscaling:
  enabled: true
  metrics:
    - type: Pods
      pods:
        metric: {name: coordsvc_calls_in_flight}
        target: {type: AverageValue, averageValue: "100"}
podDisruptionBudget:
  maxUnavailable: 25%
service:
  type: LoadBalancer
  grpcPort: 50051
  httpPort: 443
  annotations: {example.com/internal: "true"}
  trafficDistribution: PreferSameZone
  loadBalancerSourceRanges: [10.0.0.0/8]
serviceAccount:
  name: coordinators
  annotations: {example.com/role: coordsvc}
networkPolicy:
  grpcFrom:
    - podSelector: {}
  httpFrom:
    - namespaceSelector: {}
  adminFrom:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
  extraIngress:
    - ports: [{port: 15008}]
  egress:
    enabled: true
    brokersTo:
      - ipBlock: {cidr: 10.0.0.0/8}
    brokerPorts: [19093]
    extra:
      - ports: [{protocol: TCP, port: 9999}]
ingress:
  http:
    enabled: true
    className: nginx
    annotations: {nginx.ingress.kubernetes.io/backend-protocol: HTTPS}
    hosts: [coordsvc.example, coordinators.example]
    tls:
      - {secretName: coordsvc-ingress, hosts: [coordsvc.example]}
  grpc:
    enabled: true
    className: nginx
    annotations: {nginx.ingress.kubernetes.io/backend-protocol: GRPCS}
    hosts: [grpc.coordsvc.example]
    tls:
      - {secretName: coordsvc-ingress, hosts: [grpc.coordsvc.example]}
gateway:
  httpRoute:
    enabled: true
    annotations: {example.com/owner: platform}
    parentRefs: [{name: public}]
  grpcRoute:
    enabled: true
    annotations: {example.com/owner: platform}
    parentRefs: [{name: public}]
    hostnames: [grpc.coordsvc.example]
metrics:
  serviceMonitor:
    enabled: true
    labels: {release: prometheus}
    interval: 30s
    scrapeTimeout: 10s
  prometheusRule:
    enabled: true
    labels: {release: prometheus}
    disabledAlerts: [CoordsvcAbsent]
  dashboard:
    enabled: true
    annotations: {grafana_folder: Kafka}
podLabels: {team: platform}
podAnnotations: {example.com/note: "yes"}
commonLabels: {cost-center: "42"}
priorityClassName: system-cluster-critical
nodeSelector: {kubernetes.io/os: linux}
tolerations:
  - {key: dedicated, operator: Equal, value: infra, effect: NoSchedule}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 1
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app.kubernetes.io/name: coordinators}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app.kubernetes.io/name: coordinators}
extraEnv:
  - {name: GOMEMLIMIT, value: 200MiB}
extraVolumes:
  - name: scratch
    emptyDir: {}
extraVolumeMounts:
  - {name: scratch, mountPath: /scratch}
extraContainers:
  - name: beside
    image: registry.example/beside:1
    securityContext: &restricted
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
extraInitContainers:
  - name: before
    image: registry.example/before:1
    securityContext: *restricted
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata:
      name: '{{ include "coordsvc.fullname" . }}-extra'
    data: {key: value}
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: {{ .Release.Name }}-text
    data: {key: value}
