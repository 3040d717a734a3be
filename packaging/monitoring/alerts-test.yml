# Tests of the rules for outages, links, delayed delivery and groups: promtool test rules packaging/monitoring/alerts-test.yml
rule_files: [alerts.yml]
tests:
  - name: all nodes fail or vanish, beside a cluster that has lost only the target of its cluster metrics
    interval: 5m
    input_series:
      - {series: 'up{job="ottla-failed",instance="1"}', values: 1x2 0x400}
      - {series: 'kafka_server_kafkaserver_brokerstate{job="ottla-failed",instance="1"}', values: 3x2 stale}
      - {series: 'up{job="ottla-vanished",instance="1"}', values: 1x2 stale}
      - {series: 'kafka_server_kafkaserver_brokerstate{job="ottla-vanished",instance="1"}', values: 3x2 stale}
      - {series: 'up{job="ottla",instance="1"}', values: 1x2 0x400}
      - {series: 'up{job="ottla",instance="2"}', values: 1x402}
      - {series: 'kafka_server_kafkaserver_brokerstate{job="ottla",instance="2"}', values: 3x402}
      - {series: 'up{job="ottla-cluster",instance="1"}', values: 1x2 0x400}
    promql_expr_test:
      - expr: &down group by (job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 20m
        exp_samples: [{labels: '{job="ottla-failed"}', value: 1}, {labels: '{job="ottla-vanished"}', value: 1}]
      - expr: *down
        eval_time: 25h
        exp_samples: [{labels: '{job="ottla-failed"}', value: 1}]

  - name: one stalled partition of a waiting topic
    interval: 1m
    input_series:
      - {series: 'ottla_delivery_stalled{job="ottla",instance="1",topic="t",partition="0"}', values: 0x10}
      - {series: 'ottla_delivery_stalled{job="ottla",instance="2",topic="t",partition="1"}', values: 0x4 1x5}
    alert_rule_test:
      - {eval_time: 4m, alertname: OttlaDeliveryStalled}
      - eval_time: 8m
        alertname: OttlaDeliveryStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla, topic: t}
            exp_annotations:
              summary: The due records of t are not delivered.
              description: "Run: ottla health"

  - name: a failure that only one leader knows
    interval: 1m
    input_series:
      - {series: 'ottla_link_copy_state{job="ottla",instance="1",link="dr",topic="t",state="MIRRORING"}', values: 1x30}
      - {series: 'ottla_link_copy_state{job="ottla",instance="2",link="dr",topic="t",state="FAILED"}', values: 1x30}
      - {series: 'ottla_link_partitions{job="ottla",instance="1",link="dr",topic="t"}', values: 2x30}
      - {series: 'ottla_link_measured_partitions{job="ottla",instance="1",link="dr",topic="t"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 20m, alertname: OttlaLinkLagUnknown}
      - eval_time: 3m
        alertname: OttlaLinkCopyFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla, link: dr, topic: t}
            exp_annotations:
              summary: The copy t of the link dr has failed, and waits for an operator.
              description: "Run: ottla cluster-links --describe"

  - name: a leader that stops reporting, beside a paused copy
    interval: 1m
    input_series:
      - {series: 'ottla_link_partitions{job="ottla",instance="1",link="dr",topic="t"}', values: 2x40}
      - {series: 'ottla_link_measured_partitions{job="ottla",instance="1",link="dr",topic="t"}', values: 1x40}
      - {series: 'ottla_link_measured_partitions{job="ottla",instance="2",link="dr",topic="t"}', values: 1x15 stale}
      - {series: 'ottla_link_copy_state{job="ottla",instance="1",link="dr",topic="p",state="PAUSED"}', values: 1x40}
      - {series: 'ottla_link_partitions{job="ottla",instance="1",link="dr",topic="p"}', values: 1x40}
      - {series: 'ottla_link_measured_partitions{job="ottla",instance="1",link="dr",topic="p"}', values: 0x40}
    alert_rule_test:
      - {eval_time: 20m, alertname: OttlaLinkLagUnknown}
      - eval_time: 30m
        alertname: OttlaLinkLagUnknown
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla, link: dr}
            exp_annotations:
              summary: The lag of 1 copies of the link dr is unknown.
              description: "Run: ottla cluster-links --describe"

  - name: the lag of all brokers together
    interval: 1m
    input_series:
      - {series: 'ottla_link_lag{job="ottla",instance="1",link="dr",topic="t"}', values: 600000x40}
      - {series: 'ottla_link_lag{job="ottla",instance="2",link="dr",topic="t"}', values: 0x19 600000x20}
    alert_rule_test:
      - {eval_time: 19m, alertname: OttlaLinkBehind}
      - eval_time: 36m
        alertname: OttlaLinkBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: ottla, link: dr}
            exp_annotations: {summary: The link dr is at least 1.2M offsets behind its source.}

  - name: a loss is reported once, also if its partition gets another leader
    interval: 1m
    input_series:
      - {series: 'ottla_link_lost_offsets{job="ottla",instance="1",link="dr",topic="t"}', values: 0x19 5x20 stale}
      - {series: 'ottla_link_lost_offsets{job="ottla",instance="2",link="dr",topic="t"}', values: 0x44 5x30}
    alert_rule_test:
      - {eval_time: 19m, alertname: OttlaLinkLostRecords}
      - {eval_time: 58m, alertname: OttlaLinkLostRecords}
      - eval_time: 22m
        alertname: OttlaLinkLostRecords
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla, link: dr, topic: t}
            exp_annotations: {summary: The source of the link dr has deleted records of t before they were copied.}

  - name: a consumer that skips deleted records
    interval: 1m
    input_series:
      - {series: 'ottla_consumer_skipped_offsets_total{job="ottla",instance="a"}', values: 0x4 100x30}
      - {series: 'ottla_consumer_skipped_offsets_total{job="ottla",instance="a",topic="t"}', values: _x5 100x30}
    alert_rule_test:
      - {eval_time: 4m, alertname: OttlaConsumerSkippedRecords}
      - eval_time: 6m
        alertname: OttlaConsumerSkippedRecords
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla, instance: a}
            exp_annotations:
              summary: Records on a were deleted before a consumer had read them.
              description: "Run: ottla health"
      - {eval_time: 25m, alertname: OttlaConsumerSkippedRecords}

  - name: a group that stalls, stops and loses records, beside a short stop and a retired group
    interval: 1m
    input_series:
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="billing",status="STALL"}', values: 1x2 stale}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="billing",status="STOP"}', values: _x3 1x6 stale}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="billing",status="EXPIRING"}', values: _x10 1x4 stale}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="billing",status="LOST"}', values: _x15 1x5}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="deployed",status="STOP"}', values: 1x3 stale}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="deployed",status="OK"}', values: _x4 1x16}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="old",status="RETIRED"}', values: 1x20}
      - {series: 'ottla_group_status{job="ottla-cluster",consumergroup="new",status="UNKNOWN"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 3m, alertname: OttlaGroupStopped}
      - {eval_time: 9m, alertname: OttlaGroupLosingRecords}
      - eval_time: 6m
        alertname: OttlaGroupStopped
        exp_alerts:
          - exp_labels: {severity: warning, job: ottla-cluster, consumergroup: billing}
            exp_annotations:
              summary: The group billing has stopped or stalled, and records are waiting.
              description: "Run: ottla why lag GROUP"
      - eval_time: 15m
        alertname: OttlaGroupLosingRecords
        exp_alerts:
          - exp_labels: {severity: critical, job: ottla-cluster, consumergroup: billing}
            exp_annotations:
              summary: Records that the group billing has not read are deleted, or will be within the hour.
              description: "Run: ottla why lag GROUP"
