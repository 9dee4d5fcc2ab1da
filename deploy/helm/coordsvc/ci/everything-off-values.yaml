# Every feature off, every number that may be zero at zero.
config:
  kafka:
    brokers: [kafka-0:9092]
    discover-brokers: false
    max-api-versions: 0
  grpc:
    reflection: false
  http:
    console: false
    docs: false
  tracing:
    sample-ratio: 0
  shutdown:
    drain-delay: 0s
    drain-timeout: 100ms
replicaCount: 0
rollingUpdate:
  maxSurge: 1
  maxUnavailable: 0
minReadySeconds: 0
revisionHistoryLimit: 0
preStopSleepSeconds: 0
resources: {}
podDisruptionBudget:
  enabled: false
service:
  headless:
    enabled: false
serviceAccount:
  create: false
networkPolicy:
  enabled: false
topologySpreadConstraints: []
tests:
  enabled: false
