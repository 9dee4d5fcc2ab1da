# Prometheus alerts for coordsvc. "make test-alerts" tests them, and each runbook_url leads to the alert's runbook.
#
# A critical alert means that Kafka or coordsvc is failing, so page somebody. A warning can wait for working hours.
# The thresholds suit a service with at least a few calls per second. The alerts on error ratios and latency also
# need a minimum of traffic, so that a single failure on a quiet night doesn't fire them.
#
# In Kubernetes, releases in different namespaces can have the same job label, so every rule keeps the namespace label.
# The rules also work for targets that have no such label.
groups:
  - name: coordsvc
    rules:
      - alert: CoordsvcDown
        expr: sum by (namespace, job) (coordsvc_ready) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdown
          summary: "No instance of {{ $labels.job }} is ready"
          description: >-
            For 2 minutes, all instances have reached no Kafka broker, have found several clusters, or have been shutting down, so
            lookups fail. Run `coordsvc brokers --server URL` to see the last error for each broker.

      - alert: CoordsvcAbsent
        # This fires for a job that has had coordsvc's metrics, and whose targets are all down. A job that was removed has no
        # targets, so it pages nobody. The last line covers a Prometheus that has these rules, but no coordsvc at all.
        expr: |
          (max by (namespace, job) (up) == 0 and on (namespace, job) last_over_time(coordsvc_build_info[7d]))
          or on () absent(coordsvc_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcabsent
          summary: "Prometheus isn't scraping any coordsvc instance{{ with $labels.job }} of {{ . }}{{ end }}"
          description: >-
            Either coordsvc isn't running, or Prometheus can't scrape its admin port (8081 by default). No other coordsvc alert can
            fire until this is fixed. Check the targets in Prometheus.

      - alert: CoordsvcNotReady
        expr: coordsvc_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnotready
          summary: "{{ $labels.instance }} is not ready"
          description: >-
            For 10 minutes, this instance has reached no broker, or has found several clusters. If other instances are ready, check its
            network and its settings. Run `coordsvc brokers --server URL` against it to see the errors.

      - alert: CoordsvcClusterUnreachable
        # This alert needs named clusters. Without them, CoordsvcDown covers the same outage.
        expr: |
          max by (namespace, job, cluster) (coordsvc_brokers{reachable="true"}) == 0
          and on (namespace, job) group by (namespace, job) (coordsvc_brokers{cluster!=""})
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcclusterunreachable
          summary: "No instance of {{ $labels.job }} can reach {{ with $labels.cluster }}Kafka cluster {{ . }}{{ else }}the Kafka cluster in kafka.brokers{{ end }}"
          description: >-
            Calls for this cluster fail, but calls for other clusters are not affected. Run `coordsvc brokers --server
            URL{{ with $labels.cluster }} --cluster {{ . }}{{ end }}` to see the last error for each broker.

      - alert: CoordsvcCallsFail
        expr: |
          sum by (namespace, job) (rate(coordsvc_calls_total{method!="other",code=~"UNAVAILABLE|INTERNAL|UNKNOWN|DEADLINE_EXCEEDED|DATA_LOSS"}[5m]))
            / sum by (namespace, job) (rate(coordsvc_calls_total{method!="other"}[5m])) > 0.05
          and sum by (namespace, job) (rate(coordsvc_calls_total{method!="other"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccallsfail
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.job }} are failing"
          description: >-
            These are server errors and timeouts, not invalid requests. coordsvc logs the reason for each failed call, and
            https://github.com/coordsvc/coordsvc/blob/main/docs/errors.md has the fix for each reason.

      - alert: CoordsvcKeysFail
        expr: |
          sum by (namespace, job, cluster) (rate(coordsvc_keys_total{outcome!="FOUND"}[10m]))
            / sum by (namespace, job, cluster) (rate(coordsvc_keys_total[10m])) > 0.2
          and sum by (namespace, job, cluster) (rate(coordsvc_keys_total[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvckeysfail
          summary: "{{ $value | humanizePercentage }} of the coordinator lookups in {{ $labels.job }} are failing{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            Callers get an error instead of a coordinator for these keys. The outcome label of coordsvc_keys_total shows the reason,
            and https://github.com/coordsvc/coordsvc/blob/main/docs/errors.md has the fix for each reason.

      - alert: CoordsvcNoCoordinator
        expr: sum by (namespace, job, cluster) (increase(coordsvc_keys_total{outcome="COORDINATOR_NOT_AVAILABLE"}[10m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnocoordinator
          summary: "{{ $value | humanize }} lookups in {{ $labels.job }} failed with COORDINATOR_NOT_AVAILABLE in 10 minutes{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            Kafka has no coordinator for some consumer groups or transactional ids, so their clients are probably stalled. Run
            `coordsvc explain` on one of the affected groups or transactional ids to find out why.

      - alert: CoordsvcPartitionsWithoutCoordinator
        expr: max by (namespace, job, cluster, key_type) (coordsvc_key_partitions{state="no_coordinator"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionswithoutcoordinator
          summary: "No leader is available for {{ $value }} {{ $labels.key_type | toLower }} coordinator partition{{ if gt $value 1.0 }}s{{ end }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            The consumer groups or transactional producers on these partitions have no coordinator, so they are stalled. Run
            `coordsvc is-whole` to see which brokers are down, and start them.

      - alert: CoordsvcCommitsFail
        expr: max by (namespace, job, cluster, key_type) (coordsvc_key_partitions{state="commits_fail"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccommitsfail
          summary: "Commits are failing on {{ $value }} {{ $labels.key_type | toLower }} coordinator partition{{ if gt $value 1.0 }}s{{ end }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            These partitions have fewer in-sync replicas than min.insync.replicas, or a dead broker is still in their ISR. Run
            `coordsvc partitions --problems` to see which replicas are missing.

      - alert: CoordsvcPartitionsNotServed
        # An instance that sees all partitions served ends the alert, because the others may be behind a firewall. An instance
        # that could not check them doesn't, because a hung broker accepts no connection from a new instance.
        expr: |
          max by (namespace, job, cluster, key_type) (coordsvc_key_partitions{state="not_served"}) > 0
          and min by (namespace, job, cluster, key_type) (sum without (state) (coordsvc_key_partitions{state=~"not_served|not_checked"})) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionsnotserved
          summary: "Kafka is not serving {{ $value }} {{ $labels.key_type | toLower }} coordinator partition{{ if gt $value 1.0 }}s{{ end }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            These partitions have a leader, but it is still loading them, rejects requests for them, or doesn't respond to coordsvc.
            Run `coordsvc partitions --problems` to see the cause before you restart a broker.

      - alert: CoordsvcPartitionsNotChecked
        # An instance that may not read topic configs omits not_checked while it is 0, so not_served stands in for it.
        expr: |
          min by (namespace, job, cluster, key_type) (
            coordsvc_key_partitions{state="not_checked"} or ignoring (state) 0 * coordsvc_key_partitions{state="not_served"}
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionsnotchecked
          summary: "No instance of {{ $labels.job }} can check {{ $value }} {{ $labels.key_type | toLower }} coordinator partition{{ if gt $value 1.0 }}s{{ end }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            These partitions may be failing without an alert. Their leader may be hung, or coordsvc may be unable to reach it. Run
            `coordsvc is-whole --server URL` to see the cause.

      - alert: CoordsvcNoQuorum
        # In a long ZooKeeper outage, coordsvc stops checking. That is no recovery, so a firing alert lasts until it checks again.
        expr: |
          max by (namespace, job, cluster) (coordsvc_quorum_up) == 0
          or
          (
            max by (namespace, job, cluster) (ALERTS{alertname="CoordsvcNoQuorum", alertstate="firing"})
            and max by (namespace, job, cluster) (max_over_time(coordsvc_key_partitions{state="not_checked"}[5m])) > 0
            unless max by (namespace, job, cluster) (coordsvc_quorum_up)
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnoquorum
          summary: "Kafka has lost its controller quorum or ZooKeeper{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            Kafka can't elect leaders, so any further broker failure takes partitions offline. Run `coordsvc is-whole --server URL`
            to see which nodes are down, and start them. Don't restart any other broker until then.

      - alert: CoordsvcDiskFailed
        expr: max by (namespace, job, cluster, node) (coordsvc_broker_disk_failed) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdiskfailed
          summary: "A log directory of broker {{ $labels.node }} has failed{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            The replicas in this directory stay offline until you repair the disk and restart the broker. Run `coordsvc is-whole` to
            see what is affected. Don't erase the disk while any partition has no leader.

      - alert: CoordsvcSlow
        # The threshold is the bound of a bucket, because Prometheus can only estimate a quantile between two bounds.
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, le) (rate(coordsvc_call_duration_seconds_bucket{method!="other"}[5m]))) > 2.5
          and sum by (namespace, job) (rate(coordsvc_call_duration_seconds_count{method!="other"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcslow
          summary: "The p99 latency of {{ $labels.job }} is above 2.5 seconds"
          description: >-
            The slowest 1% of calls take more than 2.5 seconds. To see where the time goes, compare the broker latency
            (coordsvc_exchange_duration_seconds) with the wait for a connection (coordsvc_acquire_wait_seconds).

      - alert: CoordsvcOverloaded
        # A request that the REST port rejects while reading it never counts as a call, so it has its own metric.
        expr: |
          sum by (namespace, job) (
            rate(coordsvc_calls_total{code="RESOURCE_EXHAUSTED"}[5m]) or rate(coordsvc_rest_refusals_total{status="429"}[5m])
          ) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcoverloaded
          summary: "{{ $labels.job }} is rejecting calls because of a limit ({{ $value | humanize }} per second)"
          description: >-
            Either Kafka is slow and calls are piling up, or the instances get more load than their limits allow. The error message
            and coordsvc_limits_met_total name the limit. Check the broker latency before you add instances.

      - alert: CoordsvcWaitingKeysNearLimit
        expr: max by (namespace, job, instance, cluster) (coordsvc_waiting_keys / coordsvc_waiting_keys_limit) > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcwaitingkeysnearlimit
          summary: "The lookup queue of {{ $labels.instance }} is {{ $value | humanizePercentage }} full{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            Lookups are arriving faster than the brokers answer them. When the queue reaches limits.max-waiting-keys, new lookups
            fail with OVERLOADED. Check the broker latency in coordsvc_exchange_duration_seconds.

      - alert: CoordsvcBrokerUnreachable
        expr: count by (namespace, job, cluster, node) (coordsvc_broker_reachable{node!~"unknown|other"} == 0) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcbrokerunreachable
          summary: "{{ $value }} instance{{ if gt $value 1.0 }}s{{ end }} of {{ $labels.job }} can't reach broker {{ $labels.node }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            coordsvc sends its lookups to the other brokers instead. Run `coordsvc is-whole` to see whether the broker is down. If
            it is up, `coordsvc brokers --server URL` shows the connection error.

      - alert: CoordsvcMixedClusters
        expr: max by (namespace, job, instance, cluster) (coordsvc_mixed_clusters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcmixedclusters
          summary: "{{ $labels.instance }} may be answering from the wrong Kafka cluster{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            The addresses in kafka.brokers have moved to another cluster, or belong to different clusters. The alerts about Kafka
            may describe the wrong cluster. Run `coordsvc brokers --server URL` against it to see the cluster ids and what to do.

      - alert: CoordsvcConnectionsFail
        expr: |
          sum by (namespace, job, cluster, outcome) (rate(coordsvc_pool_dials_total{outcome=~"tls_failed|sasl_failed|not_kafka|unsupported"}[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsfail
          summary: "New connections from {{ $labels.job }} to brokers are failing with {{ $labels.outcome }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            The TLS handshake, the SASL login or the API version negotiation is failing. Existing connections may still work. Run
            `coordsvc brokers --server URL` to see the broker and the error.

      - alert: CoordsvcConnectionsExhausted
        expr: sum by (namespace, job, instance, cluster) (rate(coordsvc_pool_exhausted_total[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsexhausted
          summary: "The connection pool of {{ $labels.instance }} is exhausted{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            Lookups are delayed or fail because all connections to the brokers are busy. Check the broker latency in
            coordsvc_exchange_duration_seconds, and raise pool.max-connections-per-broker only if the brokers have spare capacity.

      - alert: CoordsvcCertificateEnds
        expr: min by (namespace, job, instance, cluster, certificate) (coordsvc_certificate_not_after_seconds) - time() < 7 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccertificateends
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }}"
          description: >-
            New TLS connections fail once the certificate has expired. Replace the certificate and its private key. coordsvc
            reloads them without a restart.
