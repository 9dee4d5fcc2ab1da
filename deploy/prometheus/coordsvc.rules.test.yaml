# promtool test rules: for each alert a case in which it fires, and one close to it in which it does not.
rule_files: [coordsvc.rules.yaml]
evaluation_interval: 1m
tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'coordsvc_build_info{job="c",instance="a"}', values: '1x60'}
      - {series: 'coordsvc_ready{job="c",instance="a"}', values: '1x60'}
      - {series: 'coordsvc_ready{job="c",instance="b"}', values: '1x60'}
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="OK"}', values: '0+6000x60'}
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="UNAVAILABLE"}', values: '0+60x60'} # 1 %
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="INVALID_ARGUMENT"}', values: '0+6000x60'} # the callers' own
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="other",code="UNAVAILABLE"}', values: '0+60000x60'} # probes
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="RESOURCE_EXHAUSTED"}', values: '0+1x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="FOUND"}', values: '0+6000x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="GROUP_AUTHORIZATION_FAILED"}', values: '0+600x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="COORDINATOR_NOT_AVAILABLE"}', values: '0x50 8x10'} # a broker restarted
      - {series: 'coordsvc_call_duration_seconds_bucket{job="c",instance="a",method="GetCoordinator",le="1"}', values: '0+6000x60'}
      - {series: 'coordsvc_call_duration_seconds_bucket{job="c",instance="a",method="GetCoordinator",le="+Inf"}', values: '0+6000x60'}
      - {series: 'coordsvc_call_duration_seconds_count{job="c",instance="a",method="GetCoordinator"}', values: '0+6000x60'}
      - {series: 'coordsvc_waiting_keys{job="c",instance="a"}', values: '700000x60'}
      - {series: 'coordsvc_waiting_keys_limit{job="c",instance="a"}', values: '1000000x60'}
      - {series: 'coordsvc_brokers{job="c",instance="a",reachable="true"}', values: '0x60'} # the cluster without a name
      - {series: 'coordsvc_broker_reachable{job="c",instance="a",node="1"}', values: '1x60'}
      - {series: 'coordsvc_broker_reachable{job="c",instance="a",node="unknown"}', values: '0x60'}
      - {series: 'coordsvc_pool_dials_total{job="c",instance="a",outcome="unreachable"}', values: '0+60x60'}
      - {series: 'coordsvc_pool_dials_total{job="c",instance="a",outcome="tls_failed"}', values: '3x60'} # once
      - {series: 'coordsvc_pool_exhausted_total{job="c",instance="a"}', values: '0+1x60'}
      - {series: 'coordsvc_certificate_not_after_seconds{job="c",instance="a",certificate="server"}', values: '2000000x60'} # in 23 days
    alert_rule_test:
      - {eval_time: 55m, alertname: CoordsvcDown}
      - {eval_time: 55m, alertname: CoordsvcAbsent}
      - {eval_time: 55m, alertname: CoordsvcNotReady}
      - {eval_time: 55m, alertname: CoordsvcClusterUnreachable}
      - {eval_time: 55m, alertname: CoordsvcCallsFail}
      - {eval_time: 55m, alertname: CoordsvcKeysFail}
      - {eval_time: 55m, alertname: CoordsvcNoCoordinator}
      - {eval_time: 55m, alertname: CoordsvcSlow}
      - {eval_time: 55m, alertname: CoordsvcOverloaded}
      - {eval_time: 55m, alertname: CoordsvcWaitingKeysNearLimit}
      - {eval_time: 55m, alertname: CoordsvcBrokerUnreachable}
      - {eval_time: 55m, alertname: CoordsvcConnectionsFail}
      - {eval_time: 55m, alertname: CoordsvcConnectionsExhausted}
      - {eval_time: 55m, alertname: CoordsvcCertificateEnds}

  - name: partitions behind keys fail while nobody looks up a key
    interval: 1m
    input_series:
      - {series: 'coordsvc_key_partitions{job="c",instance="a",cluster="eu",key_type="GROUP",state="no_coordinator"}', values: '0x4 16x10 0x10'}
      - {series: 'coordsvc_key_partitions{job="c",instance="b",cluster="eu",key_type="GROUP",state="no_coordinator"}', values: '0x4 16x10 0x10'}
      - {series: 'coordsvc_key_partitions{job="c",instance="a",cluster="us",key_type="GROUP",state="no_coordinator"}', values: '0x8 9 0x15'} # an election
      - {series: 'coordsvc_key_partitions{job="c",instance="a",key_type="TRANSACTION",state="commits_fail"}', values: '0x4 34x10 0x10'}
      - {series: 'coordsvc_key_partitions{job="c",instance="a",key_type="TRANSACTION",state="healthy"}', values: '50x4 16x10 50x10'}
    alert_rule_test:
      - {eval_time: 6m, alertname: CoordsvcPartitionsWithoutCoordinator}
      - {eval_time: 6m, alertname: CoordsvcCommitsFail}
      - eval_time: 9m
        alertname: CoordsvcPartitionsWithoutCoordinator
        exp_alerts:
          - exp_labels: {severity: critical, job: c, cluster: eu, key_type: GROUP}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionswithoutcoordinator
              summary: 16 partitions behind GROUP keys have no coordinator (cluster eu)
              description: The clients of their keys stand still. coordsvc partitions shows the partitions, and coordsvc brokers the brokers that are down.
      - eval_time: 9m
        alertname: CoordsvcCommitsFail
        exp_alerts:
          - exp_labels: {severity: critical, job: c, key_type: TRANSACTION}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccommitsfail
              summary: Commits fail in 34 partitions behind TRANSACTION keys
              description: Too few replicas are in sync, or a dead one still counts as in sync. coordsvc partitions --problems shows the cause.
      - {eval_time: 20m, alertname: CoordsvcPartitionsWithoutCoordinator}
      - {eval_time: 20m, alertname: CoordsvcCommitsFail}

  - name: brokers run, but do not do their work
    interval: 1m
    input_series:
      - {series: 'coordsvc_key_partitions{job="c",instance="a",key_type="GROUP",state="not_served"}', values: '0x4 1x10 0x10'}
      - {series: 'coordsvc_quorum_up{job="c",instance="a",cluster="eu"}', values: '1x4 0x10 1x10'}
      - {series: 'coordsvc_quorum_up{job="c",instance="a",cluster="us"}', values: '1x4 0x10 1x10'} # only this instance is cut off
      - {series: 'coordsvc_quorum_up{job="c",instance="b",cluster="us"}', values: '1x25'}
      - {series: 'coordsvc_broker_disk_failed{job="c",instance="a",node="1"}', values: '0x25'}
      - {series: 'coordsvc_broker_disk_failed{job="c",instance="a",node="2"}', values: '0x4 1x10 0x10'}
    alert_rule_test:
      - eval_time: 9m
        alertname: CoordsvcPartitionsNotServed
        exp_alerts:
          - exp_labels: {severity: critical, job: c, key_type: GROUP}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcpartitionsnotserved
              summary: The leaders of 1 partitions behind GROUP keys do not serve them
              description: The leaders refuse the keys, are still loading, or do not respond to coordsvc. coordsvc partitions --problems shows which.
      - eval_time: 9m
        alertname: CoordsvcNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: c, cluster: eu}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnoquorum
              summary: The quorum of the controllers or ZooKeeper does not respond (cluster eu)
              description: >-
                No leader can move, so the next broker that fails blocks writes. Start the controllers that are down, and stop no broker.
                After a long outage of ZooKeeper, run coordsvc is-whole --server URL to end this alert.
      - eval_time: 9m
        alertname: CoordsvcDiskFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: c, node: "2"}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdiskfailed
              summary: A log directory of broker 2 has failed
              description: Its replicas stay offline until the disk is repaired and the broker restarts. coordsvc is-whole shows what fails.
      - {eval_time: 20m, alertname: CoordsvcPartitionsNotServed}
      - {eval_time: 20m, alertname: CoordsvcNoQuorum}
      - {eval_time: 20m, alertname: CoordsvcDiskFailed}

  - name: one of two clusters is gone
    interval: 1m
    input_series:
      - {series: 'coordsvc_brokers{job="c",instance="a",reachable="true",cluster="eu"}', values: '3x5 0x20'}
      - {series: 'coordsvc_brokers{job="c",instance="b",reachable="true",cluster="eu"}', values: '3x10 0x20'}
      - {series: 'coordsvc_brokers{job="c",instance="a",reachable="true",cluster="us"}', values: '3x30'}
      - {series: 'coordsvc_brokers{job="c",instance="a",reachable="true"}', values: '3x20 0x10'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",cluster="eu",outcome="COORDINATOR_NOT_AVAILABLE"}', values: '0+60x30'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",cluster="us",outcome="COORDINATOR_NOT_AVAILABLE"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 11m, alertname: CoordsvcClusterUnreachable}
      - eval_time: 14m
        alertname: CoordsvcClusterUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, job: c, cluster: eu}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcclusterunreachable
              summary: No instance of c reaches the Kafka cluster eu
              description: >-
                Calls for this cluster fail, and those for the others do not. GET /v1/brokers?cluster=eu has
                each broker's last error.
      - eval_time: 25m
        alertname: CoordsvcClusterUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, job: c, cluster: eu}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcclusterunreachable
              summary: No instance of c reaches the Kafka cluster eu
              description: >-
                Calls for this cluster fail, and those for the others do not. GET /v1/brokers?cluster=eu has
                each broker's last error.
          - exp_labels: {severity: critical, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcclusterunreachable
              summary: No instance of c reaches the Kafka cluster in kafka.brokers
              description: >-
                Calls for this cluster fail, and those for the others do not. GET /v1/brokers?cluster= has
                each broker's last error.
      - eval_time: 25m
        alertname: CoordsvcNoCoordinator
        exp_alerts:
          - exp_labels: {severity: warning, job: c, cluster: eu}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnocoordinator
              summary: Kafka has no coordinator for 600 keys that callers of c (cluster eu) looked up in ten minutes
              description: >-
                Their consumers or producers stand still, even if most keys are found. Run coordsvc explain with one of the keys:
                it says why there is no coordinator, and which broker to start.

  - name: nothing is scraped
    interval: 1m
    input_series: []
    alert_rule_test:
      - {eval_time: 4m, alertname: CoordsvcAbsent}
      - eval_time: 6m
        alertname: CoordsvcAbsent
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcabsent
              summary: Prometheus scrapes no instance of coordsvc
              description: >-
                Nothing runs, or the admin port (:8081 unless set otherwise) is not scraped. Leave this rule out where coordsvc
                is not always there.

  - name: one instance is not ready, then all
    interval: 1m
    input_series:
      - {series: 'coordsvc_ready{job="c",instance="a"}', values: '0x60'}
      - {series: 'coordsvc_ready{job="c",instance="b"}', values: '1x30 0x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: CoordsvcNotReady}
      - {eval_time: 29m, alertname: CoordsvcDown}
      - eval_time: 11m
        alertname: CoordsvcNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: c, instance: a}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnotready
              summary: a is not ready
              description: No broker has answered this instance for ten minutes, while others may be well. Look at the network between it and the brokers.
      - eval_time: 35m
        alertname: CoordsvcDown
        exp_alerts:
          - exp_labels: {severity: critical, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcdown
              summary: No instance of c is ready
              description: >-
                No broker has answered any instance for two minutes, or all are stopping. Calls fail with BROKER_UNREACHABLE.
                See GET /v1/brokers for each broker's last error, and BROKER_UNREACHABLE in docs/errors.md.

  - name: calls and keys fail, slowly
    interval: 1m
    input_series:
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="OK"}', values: '0+90x60'}
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="UNAVAILABLE"}', values: '0+10x60'}
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="RESOURCE_EXHAUSTED"}', values: '0+0x10 0+60x50'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="FOUND"}', values: '0+75x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="COORDINATOR_NOT_AVAILABLE"}', values: '0+25x60'}
      - {series: 'coordsvc_call_duration_seconds_bucket{job="c",instance="a",method="GetCoordinator",le="2.5"}', values: '0+90x60'}
      - {series: 'coordsvc_call_duration_seconds_bucket{job="c",instance="a",method="GetCoordinator",le="5"}', values: '0+100x60'}
      - {series: 'coordsvc_call_duration_seconds_bucket{job="c",instance="a",method="GetCoordinator",le="+Inf"}', values: '0+100x60'}
      - {series: 'coordsvc_call_duration_seconds_count{job="c",instance="a",method="GetCoordinator"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: CoordsvcCallsFail}
      - eval_time: 9m
        alertname: CoordsvcCallsFail
        exp_alerts:
          - exp_labels: {severity: critical, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccallsfail
              summary: 10% of the calls of c fail
              description: Through no fault of the callers. The log lines of the calls carry the reason; docs/errors.md has a section for each.
      - eval_time: 15m
        alertname: CoordsvcKeysFail
        exp_alerts:
          - exp_labels: {severity: warning, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvckeysfail
              summary: 25% of the keys asked of c are not found
              description: >-
                sum by (outcome) (rate(coordsvc_keys_total[10m])) says why: COORDINATOR_NOT_AVAILABLE points at the internal topics,
                GROUP_AUTHORIZATION_FAILED at an ACL that is missing. docs/errors.md has a section for each.
      - {eval_time: 9m, alertname: CoordsvcNoCoordinator}
      - eval_time: 15m
        alertname: CoordsvcNoCoordinator
        exp_alerts:
          - exp_labels: {severity: warning, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcnocoordinator
              summary: Kafka has no coordinator for 250 keys that callers of c looked up in ten minutes
              description: >-
                Their consumers or producers stand still, even if most keys are found. Run coordsvc explain with one of the keys:
                it says why there is no coordinator, and which broker to start.
      - eval_time: 15m
        alertname: CoordsvcSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcslow
              summary: One call of c in a hundred takes 4.75s or longer
              description: Compare how long brokers take (coordsvc_exchange_duration_seconds) with the wait for connections (coordsvc_acquire_wait_seconds).
      - {eval_time: 10m, alertname: CoordsvcOverloaded}
      - eval_time: 30m
        alertname: CoordsvcOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcoverloaded
              summary: c refuses 1 calls a second at a limit
              description: The message of each refusal names the limit and its setting, and so does coordsvc_limits_met_total. Kafka may be stalled, or there are more callers than instances.

  - name: REST refuses what there is no memory for
    interval: 1m
    input_series:
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="FindCoordinators",code="RESOURCE_EXHAUSTED"}', values: '0x60'}
      - {series: 'coordsvc_rest_refusals_total{job="c",instance="a",status="429"}', values: '0x10 0+120x50'}
      - {series: 'coordsvc_rest_refusals_total{job="d",instance="a",status="400"}', values: '0+120x60'} # the callers' own
    alert_rule_test:
      - {eval_time: 10m, alertname: CoordsvcOverloaded}
      - eval_time: 30m
        alertname: CoordsvcOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: c}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcoverloaded
              summary: c refuses 2 calls a second at a limit
              description: The message of each refusal names the limit and its setting, and so does coordsvc_limits_met_total. Kafka may be stalled, or there are more callers than instances.

  - name: one failure in a quiet night is no alert
    interval: 1m
    input_series:
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="OK"}', values: '0+1x60'}
      - {series: 'coordsvc_calls_total{job="c",instance="a",method="GetCoordinator",code="UNAVAILABLE"}', values: '0+1x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="FOUND"}', values: '0+1x60'}
      - {series: 'coordsvc_keys_total{job="c",instance="a",key_type="GROUP",outcome="NOT_IN_ANSWER"}', values: '0+1x60'}
    alert_rule_test:
      - {eval_time: 40m, alertname: CoordsvcCallsFail}
      - {eval_time: 40m, alertname: CoordsvcKeysFail}

  - name: Kafka is out of reach in part, or refuses
    interval: 1m
    input_series:
      - {series: 'coordsvc_waiting_keys{job="c",instance="a"}', values: '900000x60'}
      - {series: 'coordsvc_waiting_keys_limit{job="c",instance="a"}', values: '1000000x60'}
      - {series: 'coordsvc_brokers{job="c",instance="a",reachable="true"}', values: '0x60'} # the cluster without a name
      - {series: 'coordsvc_broker_reachable{job="c",instance="a",node="1"}', values: '1x60'}
      - {series: 'coordsvc_broker_reachable{job="c",instance="a",node="2"}', values: '0x60'}
      - {series: 'coordsvc_broker_reachable{job="c",instance="b",node="2"}', values: '0x60'}
      - {series: 'coordsvc_pool_dials_total{job="c",instance="a",outcome="sasl_failed"}', values: '0+2x60'}
      - {series: 'coordsvc_pool_exhausted_total{job="c",instance="a"}', values: '0+60x60'}
      - {series: 'coordsvc_certificate_not_after_seconds{job="c",instance="a",certificate="server"}', values: '260400x80'} # 3 days and an hour or so
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordsvcWaitingKeysNearLimit}
      - eval_time: 5m
        alertname: CoordsvcWaitingKeysNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: c, instance: a}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcwaitingkeysnearlimit
              summary: a has 90% of the keys waiting that it lets wait
              description: Brokers answer more slowly than callers ask. Beyond limits.max-waiting-keys calls are refused as OVERLOADED.
      - {eval_time: 9m, alertname: CoordsvcBrokerUnreachable}
      - eval_time: 11m
        alertname: CoordsvcBrokerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: c, node: "2"}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcbrokerunreachable
              summary: 2 instances of c cannot reach broker 2
              description: The other brokers are asked instead. GET /v1/brokers has the broker's last error.
      - eval_time: 20m
        alertname: CoordsvcConnectionsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: c, outcome: sasl_failed}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsfail
              summary: Connections of c to brokers end with sasl_failed
              description: A certificate, a password, a listener or a version does not fit; the log names the broker. A broker at max.connections.per.ip causes tls_failed too.
      - eval_time: 20m
        alertname: CoordsvcConnectionsExhausted
        exp_alerts:
          - exp_labels: {severity: warning, job: c, instance: a}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvcconnectionsexhausted
              summary: a has no free connection 1 times a second
              description: All connections are busy for longer than pool.acquire-timeout. Brokers are slow, or pool.max-connections-per-broker is too low. Raise it only if the brokers are idle.
      - {eval_time: 59m, alertname: CoordsvcCertificateEnds}
      - eval_time: 60m
        alertname: CoordsvcCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: c, instance: a, certificate: server}
            exp_annotations:
              runbook_url: https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md#coordsvccertificateends
              summary: The certificate server of a ends in 2d 23h 20m 0s
              description: Put a new one in place of the file; it is used without a restart.
