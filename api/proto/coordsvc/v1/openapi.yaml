# Errors, limits and examples, which the OpenAPI document has in addition to the .proto.
openapiOptions:
  file:
    - file: coordsvc/v1/coordinators.proto
      option:
        info:
          title: coordsvc
          version: v1
          description: "coordsvc tells you which Kafka broker coordinates a consumer group, a transactional id or a share partition. It has no cache, so it asks Kafka on every call. Every error is a google.rpc.Status whose details contain an ErrorInfo with a stable `reason`. Convert that entry to the schema ErrorInfo to read it. Descriptions use the field names of the .proto, such as `broker_health`, which JSON writes as `brokerHealth`. Give `keyType` as a name, because its numbers differ from Kafka's."
          license:
            name: Apache-2.0
            url: https://www.apache.org/licenses/LICENSE-2.0
        securityDefinitions:
          security:
            bearer:
              type: TYPE_API_KEY
              in: IN_HEADER
              name: Authorization
              description: "`Bearer` and a token, if this installation requires one."
        security:
          - securityRequirement:
              bearer: {}
          - securityRequirement: {}
        responses:
          "400":
            description: "The request is invalid, with a reason such as INVALID_ARGUMENT, UNKNOWN_FIELD or MISSING_FIELD. The details name the fields."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
            examples:
              application/json: '{"code":3,"message":"unknown query parameter \"kee\": did you mean key?","details":[{"@type":"type.googleapis.com/google.rpc.ErrorInfo","reason":"UNKNOWN_FIELD","domain":"coordsvc","metadata":{}}]}'
          "401":
            description: "UNAUTHENTICATED: the token or client certificate is missing, or coordsvc does not accept it."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "403":
            description: "PERMISSION_DENIED: this caller may not look up the key. GROUP_AUTHORIZATION_FAILED and others: Kafka does not allow coordsvc to look it up."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "404":
            description: "NOT_FOUND: the path does not exist. INTERNAL_TOPIC_MISSING: the internal topic does not exist yet, and a read-only lookup does not create it."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "405":
            description: "METHOD_NOT_ALLOWED: the path does not support this method. The Allow header lists the methods that it supports."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "408":
            description: "REQUEST_TOO_SLOW: the body did not arrive completely within 20 seconds, or within 2 seconds while the instance is busy."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "413":
            description: "REQUEST_TOO_LARGE: the body exceeds limits.max-message-bytes (8 MiB)."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "415":
            description: "UNSUPPORTED_MEDIA_TYPE: the body is not application/json."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "429":
            description: "OVERLOADED: too many calls are in flight, they need too much memory, or too many keys are waiting for Kafka. If the call exceeds a limit, the message names the setting. The Retry-After header says how many seconds to wait before you retry."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
            examples:
              application/json: '{"code":8,"message":"2000 calls are in flight, which is the limit of this instance (setting limits.max-calls-in-flight); retry in a second; if this persists, check whether Kafka responds slowly, or add instances","details":[{"@type":"type.googleapis.com/google.rpc.ErrorInfo","reason":"OVERLOADED","domain":"coordsvc","metadata":{"limit":"2000","retriable":"true","setting":"limits.max-calls-in-flight"}},{"@type":"type.googleapis.com/google.rpc.RetryInfo","retryDelay":"1s"}]}'
          "431":
            description: "HEADERS_TOO_LARGE: the path, the query and the headers together exceed 128 KiB."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "500":
            description: "INTERNAL: an error in coordsvc. Any other reason: an unexpected error from Kafka."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "501":
            description: "UNSUPPORTED_KEY_TYPE or UNSUPPORTED_VERSION: the brokers do not support this key type."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
          "503":
            description: "Kafka can't provide a result right now, with a reason such as COORDINATOR_NOT_AVAILABLE or BROKER_UNREACHABLE. `retriable` in the ErrorInfo's metadata says whether a retry can help."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
            examples:
              application/json: '{"code":14,"message":"the connection to a broker failed: kafka-1.example:9092: connection refused; check that the brokers are running; check kafka.brokers, DNS and the network","details":[{"@type":"type.googleapis.com/google.rpc.ErrorInfo","reason":"BROKER_UNREACHABLE","domain":"coordsvc","metadata":{"retriable":"true"}},{"@type":"type.googleapis.com/google.rpc.RetryInfo","retryDelay":"1s"}]}'
          "504":
            description: "DEADLINE_EXCEEDED: no broker answered before the timeout."
            schema: {jsonSchema: {ref: .google.rpc.Status}}
  message:
    - message: coordsvc.v1.FindCoordinatorsRequest
      option:
        jsonSchema:
          required: [keys]
        example: '{"keyType":"GROUP","keys":["orders","payments"],"timeout":"2.5s"}'
    # Fields that responses always contain, so that generated clients need not check for them.
    - message: coordsvc.v1.GetCoordinatorResponse
      option:
        jsonSchema:
          required: [result]
    - message: coordsvc.v1.CoordinatorResult
      option:
        jsonSchema:
          required: [key, apiVersion, answeredBy]
    - message: coordsvc.v1.Coordinator
      option:
        jsonSchema:
          required: [nodeId, host, port]
    - message: coordsvc.v1.LookupError
      option:
        jsonSchema:
          required: [reason, kafkaCode, message, retriable]
    - message: coordsvc.v1.ListBrokersResponse
      option:
        jsonSchema:
          required: [brokers]
    - message: coordsvc.v1.ListClustersResponse
      option:
        jsonSchema:
          required: [clusters]
    - message: coordsvc.v1.Cluster
      option:
        jsonSchema:
          required: [name, clusterId, reachable]
    - message: coordsvc.v1.Explanation
      option:
        jsonSchema:
          required: [finding, message, advice, command, cause]
    - message: coordsvc.v1.ListPartitionsResponse
      option:
        jsonSchema:
          required: [partitions, notSeen, brokers, gaps]
    - message: coordsvc.v1.BrokerTotals
      option:
        jsonSchema:
          required: [nodeId]
    - message: coordsvc.v1.Total
      option:
        jsonSchema:
          required: [count, complete]
    - message: coordsvc.v1.RunningBroker
      option:
        jsonSchema:
          required: [nodeId, verdict, worstFate, groupsAtRisk, transactionalIdsAtRisk, notCounted, noResponse, reasons, notChecked, topicsAtRisk]
    - message: coordsvc.v1.ListKeysResponse
      option:
        jsonSchema:
          required: [keys, nextPageToken, notSeen, totalSize, gaps]
    - message: coordsvc.v1.CoordinatedKey
      option:
        jsonSchema:
          required: [key, nodeId, partition, state, type]
    - message: coordsvc.v1.OkToStopResponse
      option:
        jsonSchema:
          required: [verdict, message, advice, partitions, notSeen, gaps, reasons, outcomes, cause, waitingHelps, nodeIds, controllers, topics, notChecked, ignored, warnings, cluster, clusterId]
    - message: coordsvc.v1.UserTopics
      option:
        jsonSchema:
          required: [checkedTopics, checkedPartitions, totals, worst, affectedTopics]
    - message: coordsvc.v1.EffectTotal
      option:
        jsonSchema:
          required: [effect, topics, partitions]
    - message: coordsvc.v1.AffectedTopic
      option:
        jsonSchema:
          required: [topic, effect, partitions, examplePartition, replicas, inSync, waitingHelps]
    - message: coordsvc.v1.Quorum
      option:
        jsonSchema:
          required: [voters, lagging]
    - message: coordsvc.v1.Ignored
      option:
        jsonSchema:
          required: [topics, topicCount, brokers, quorum, summary]
    - message: coordsvc.v1.IsWholeResponse
      option:
        jsonSchema:
          required: [whole, message, advice, reasons, waitingHelps, notSeen, gaps, notChecked, ignored, warnings]
    - message: coordsvc.v1.StopReason
      option:
        jsonSchema:
          required: [name, verdict, message, advice, brokers, waitingHelps]
    - message: coordsvc.v1.StopOutcome
      option:
        jsonSchema:
          required: [fate, cause, partitions, groups, transactionalIds, notCounted]
    - message: coordsvc.v1.Gap
      option:
        jsonSchema:
          required: [kind, fact, cause, keyType, brokers]
    - message: coordsvc.v1.Acl
      option:
        jsonSchema:
          required: [operation, resourceType, resourceName]
    - message: coordsvc.v1.KeyPartition
      option:
        jsonSchema:
          required: [keyType, topic, partition, partitionCount, replicas, inSync, offline, fate, keys]
    - message: coordsvc.v1.Broker
      option:
        jsonSchema:
          required: [nodeId, host, port, rack, reachable, connections, state, saslMechanism]
    - message: coordsvc.v1.BrokerConnections
      option:
        jsonSchema:
          required: [open, idle, inUse]
    - message: coordsvc.v1.BrokerError
      option:
        jsonSchema:
          required: [reason, message, time, cause, advice]
    - message: coordsvc.v1.VersionRange
      option:
        jsonSchema:
          required: [min, max]
    - message: coordsvc.v1.FindCoordinatorsResponse
      option:
        jsonSchema:
          required: [results, failed]
        example: '{"results":[{"key":"orders","coordinator":{"nodeId":2,"host":"kafka-2.example","port":9092},"apiVersion":6,"answeredBy":"kafka-1.example:9092"}],"failed":0}'
  field:
    - field: coordsvc.v1.FindCoordinatorsRequest.keys
      option:
        required: [keys]
        minItems: 1
        example: '["orders"]'
    - field: coordsvc.v1.GetCoordinatorRequest.key
      option:
        required: [key]
        maxLength: 32767
    - field: coordsvc.v1.FindCoordinatorsRequest.timeout
      option:
        # A number above zero and a unit. The server knows too many spellings of units to list them here.
        pattern: &duration "^[^1-9-]*[1-9][0-9.]* *[^0-9. -][^-]*$"
        example: '"2.5s"'
    - field: coordsvc.v1.GetCoordinatorRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.ListBrokersRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.ListPartitionsRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.OkToStopRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.IsWholeRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.ListKeysRequest.timeout
      option:
        pattern: *duration
    - field: coordsvc.v1.ListKeysRequest.page_size
      option:
        minimum: 0
        maximum: 10000
