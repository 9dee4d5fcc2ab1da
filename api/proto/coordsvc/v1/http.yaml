# The REST paths of coordsvc.v1.CoordinatorService. They are not in the .proto, so that
# gRPC users need no google/api imports. The mux tries the last path first, so the busiest
# paths come last.
type: google.api.Service
config_version: 3
http:
  rules:
    - selector: coordsvc.v1.CoordinatorService.FindCoordinators
      post: /v1/coordinators:find
      body: "*"
      additional_bindings:
        - get: /v1/coordinators
    - selector: coordsvc.v1.CoordinatorService.GetCoordinator
      get: /v1/coordinators/{key_type}/{key}
      additional_bindings:
        - get: /v1/coordinator
    - selector: coordsvc.v1.CoordinatorService.ListBrokers
      get: /v1/brokers
    - selector: coordsvc.v1.CoordinatorService.ListPartitions
      get: /v1/partitions
    - selector: coordsvc.v1.CoordinatorService.OkToStop
      get: /v1/brokers:okToStop
    - selector: coordsvc.v1.CoordinatorService.IsWhole
      get: /v1/cluster:isWhole
    - selector: coordsvc.v1.CoordinatorService.ListKeys
      get: /v1/keys
    - selector: coordsvc.v1.CoordinatorService.ListClusters
      get: /v1/clusters
