config:
  kafka:
    brokers: [kafka-0:9092]
secrets:
  tokens:
    name: coordsvc-callers
gateway:
  httpRoute:
    enabled: true
    parentRefs:
      - {name: public, namespace: gateways, sectionName: https}
    hostnames: [coordsvc.example]
  grpcRoute:
    enabled: true
    parentRefs:
      - {name: public, namespace: gateways, sectionName: https}
    hostnames: [grpc.coordsvc.example]
