# Alerts for coordsvc. Tested: make test-alerts. What each metric means stands in docs/metrics.md.
#
# severity critical: callers get no answers; page somebody. warning: look at it today.
# Thresholds fit a service of some calls a second and more; the rates below have a floor,
# so that one failure in a quiet night is no alert.
groups:
  - name: coordsvc
    rules:
      - alert: CoordsvcDown
        expr: sum by (job) (coordsvc_ready) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdown
          summary: No instance of {{ $labels.job }} is ready
          description: >-
            No broker has answered any instance for two minutes, or all are stopping. Calls fail with BROKER_UNREACHABLE.
            See GET /v1/brokers for each broker's last error, and BROKER_UNREACHABLE in docs/errors.md.

      - alert: CoordsvcAbsent
        expr: absent(coordsvc_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcabsent
          summary: Prometheus scrapes no instance of coordsvc
          description: >-
            Nothing runs, or the admin port (:8081 unless set otherwise) is not scraped. Leave this rule out where coordsvc
            is not always there.

      - alert: CoordsvcNotReady
        expr: coordsvc_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnotready
          summary: "{{ $labels.instance }} is not ready"
          description: No broker has answered this instance for ten minutes, while others may be well. Look at the network between it and the brokers.

      - alert: CoordsvcClusterUnreachable
        # If no cluster has a name, CoordsvcDown fires.
        expr: |
          max by (job, cluster) (coordsvc_brokers{reachable="true"}) == 0
          and on (job) group by (job) (coordsvc_brokers{cluster!=""})
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcclusterunreachable
          summary: No instance of {{ $labels.job }} reaches the Kafka cluster {{ or $labels.cluster "in kafka.brokers" }}
          description: >-
            Calls for this cluster fail, and those for the others do not. GET /v1/brokers?cluster={{ $labels.cluster }} has
            each broker's last error.

      - alert: CoordsvcCallsFail
        expr: |
          sum by (job) (rate(coordsvc_calls_total{method!="other",code=~"UNAVAILABLE|INTERNAL|UNKNOWN|DEADLINE_EXCEEDED|DATA_LOSS"}[5m]))
            / sum by (job) (rate(coordsvc_calls_total{method!="other"}[5m])) > 0.05
          and sum by (job) (rate(coordsvc_calls_total{method!="other"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccallsfail
          summary: '{{ $value | humanizePercentage }} of the calls of {{ $labels.job }} fail'
          description: Through no fault of the callers. The log lines of the calls carry the reason; docs/errors.md has a section for each.

      - alert: CoordsvcKeysFail
        expr: |
          sum by (job, cluster) (rate(coordsvc_keys_total{outcome!="FOUND"}[10m])) / sum by (job, cluster) (rate(coordsvc_keys_total[10m])) > 0.2
          and sum by (job, cluster) (rate(coordsvc_keys_total[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvckeysfail
          summary: '{{ $value | humanizePercentage }} of the keys asked of {{ $labels.job }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} are not found'
          description: >-
            sum by (outcome) (rate(coordsvc_keys_total[10m])) says why: COORDINATOR_NOT_AVAILABLE points at the internal topics,
            GROUP_AUTHORIZATION_FAILED at an ACL that is missing. docs/errors.md has a section for each.

      - alert: CoordsvcNoCoordinator
        expr: sum by (job, cluster) (increase(coordsvc_keys_total{outcome="COORDINATOR_NOT_AVAILABLE"}[10m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnocoordinator
          summary: Kafka has no coordinator for {{ $value | humanize }} keys that callers of {{ $labels.job }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} looked up in ten minutes
          description: >-
            Their consumers or producers stand still, even if most keys are found. Run coordsvc explain with one of the keys:
            it says why there is no coordinator, and which broker to start.

      - alert: CoordsvcPartitionsWithoutCoordinator
        expr: max by (job, cluster, key_type) (coordsvc_key_partitions{state="no_coordinator"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionswithoutcoordinator
          summary: "{{ $value }} partitions behind {{ $labels.key_type }} keys have no coordinator{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: The clients of their keys stand still. coordsvc partitions shows the partitions, and coordsvc brokers the brokers that are down.

      - alert: CoordsvcCommitsFail
        expr: max by (job, cluster, key_type) (coordsvc_key_partitions{state="commits_fail"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccommitsfail
          summary: "Commits fail in {{ $value }} partitions behind {{ $labels.key_type }} keys{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: Too few replicas are in sync, or a dead one still counts as in sync. coordsvc partitions --problems shows the cause.

      - alert: CoordsvcPartitionsNotServed
        expr: min by (job, cluster, key_type) (coordsvc_key_partitions{state="not_served"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionsnotserved
          summary: "The leaders of {{ $value }} partitions behind {{ $labels.key_type }} keys do not serve them{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: The leaders refuse the keys, are still loading, or do not respond to coordsvc. coordsvc partitions --problems shows which.

      - alert: CoordsvcNoQuorum
        expr: max by (job, cluster) (coordsvc_quorum_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnoquorum
          summary: "The quorum of the controllers or ZooKeeper does not respond{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            No leader can move, so the next broker that fails blocks writes. Start the controllers that are down, and stop no broker.
            After a long outage of ZooKeeper, run coordsvc is-whole --server URL to end this alert.

      - alert: CoordsvcDiskFailed
        expr: max by (job, cluster, node) (coordsvc_broker_disk_failed) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdiskfailed
          summary: "A log directory of broker {{ $labels.node }} has failed{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: Its replicas stay offline until the disk is repaired and the broker restarts. coordsvc is-whole shows what fails.

      - alert: CoordsvcSlow
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(coordsvc_call_duration_seconds_bucket{method!="other"}[5m]))) > 2
          and sum by (job) (rate(coordsvc_call_duration_seconds_count{method!="other"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcslow
          summary: One call of {{ $labels.job }} in a hundred takes {{ $value | humanizeDuration }} or longer
          description: Compare how long brokers take (coordsvc_exchange_duration_seconds) with the wait for connections (coordsvc_acquire_wait_seconds).

      - alert: CoordsvcOverloaded
        # What the REST port refuses while it reads a request has not become a call.
        expr: |
          sum by (job) (
            rate(coordsvc_calls_total{code="RESOURCE_EXHAUSTED"}[5m]) or rate(coordsvc_rest_refusals_total{status="429"}[5m])
          ) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcoverloaded
          summary: "{{ $labels.job }} refuses {{ $value | humanize }} calls a second at a limit"
          description: The message of each refusal names the limit and its setting, and so does coordsvc_limits_met_total. Kafka may be stalled, or there are more callers than instances.

      - alert: CoordsvcWaitingKeysNearLimit
        expr: max by (job, instance, cluster) (coordsvc_waiting_keys / coordsvc_waiting_keys_limit) > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcwaitingkeysnearlimit
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of the keys waiting that it lets wait{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: Brokers answer more slowly than callers ask. Beyond limits.max-waiting-keys calls are refused as OVERLOADED.

      - alert: CoordsvcBrokerUnreachable
        expr: count by (job, cluster, node) (coordsvc_broker_reachable{node!~"unknown|other"} == 0) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcbrokerunreachable
          summary: "{{ $value }} instances of {{ $labels.job }} cannot reach broker {{ $labels.node }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: The other brokers are asked instead. GET /v1/brokers has the broker's last error.

      - alert: CoordsvcConnectionsFail
        expr: |
          sum by (job, cluster, outcome) (rate(coordsvc_pool_dials_total{outcome=~"tls_failed|sasl_failed|not_kafka|unsupported"}[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsfail
          summary: "Connections of {{ $labels.job }} to brokers end with {{ $labels.outcome }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: A certificate, a password, a listener or a version does not fit; the log names the broker. A broker at max.connections.per.ip causes tls_failed too.

      - alert: CoordsvcConnectionsExhausted
        expr: sum by (job, instance, cluster) (rate(coordsvc_pool_exhausted_total[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsexhausted
          summary: "{{ $labels.instance }} has no free connection{{ with $labels.cluster }} (cluster {{ . }}){{ end }} {{ $value | humanize }} times a second"
          description: All connections are busy for longer than pool.acquire-timeout. Brokers are slow, or pool.max-connections-per-broker is too low. Raise it only if the brokers are idle.

      - alert: CoordsvcCertificateEnds
        expr: min by (job, instance, cluster, certificate) (coordsvc_certificate_not_after_seconds) - time() < 7 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccertificateends
          summary: "The certificate {{ $labels.certificate }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: Put a new one in place of the file; it is used without a restart.
