# Alert rules for Ottla. They expect one job per cluster for /metrics, and job names that begin with "ottla".
groups:
  - name: ottla-availability
    rules:
      - alert: OttlaTargetDown
        expr: up{job=~"ottla.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer the scrapes of {{ $labels.job }}."

      # A job counts as a cluster if it has had a node in the last day, so this also fires if its targets leave the service discovery.
      # After that day, it keeps firing for as long as the job has targets.
      - alert: OttlaClusterDown
        expr: >-
          (
            group by (job) (last_over_time(kafka_server_kafkaserver_brokerstate{job=~"ottla.*"}[1d]))
            or group by (job) (last_over_time(kafka_controller_kafkacontroller_activecontrollercount{job=~"ottla.*"}[1d]))
            or (group by (job) (ALERTS{alertname="OttlaClusterDown",alertstate="firing"}) and on (job) up)
          ) unless on (job) up == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers the scrapes of Prometheus."
          description: "Run: ottla health"

      - alert: OttlaClusterFailing
        expr: max by (job) (ottla_health_status{job=~"ottla.*",status="failing"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.job }} refuse writes or have lost records, or its metadata quorum has no leader."
          description: "Run: ottla health"

      - alert: OttlaClusterDegraded
        expr: max by (job, check) (ottla_health_check{job=~"ottla.*",status="degraded"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.check }} check of {{ $labels.job }} has found a problem."
          description: "Run: ottla health"

      - alert: OttlaHealthUnknown
        expr: max by (job, check) (ottla_health_check{job=~"ottla.*",status="unknown"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.check }} check of {{ $labels.job }} cannot be made."
          description: "Run: ottla health"

      - alert: OttlaNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount{job=~"ottla.*"}) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers instead of one."
          description: "Leaders and topics cannot change until a majority of the controllers runs."

      - alert: OttlaOfflinePartitions
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job=~"ottla.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: "Run: ottla topics --describe --unavailable-partitions"

      - alert: OttlaUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job=~"ottla.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} refuse writes with acks=all."
          description: "Run: ottla why under-replicated"

      - alert: OttlaUnderReplicatedPartitions
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job=~"ottla.*"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have a replica that is not in sync."
          description: "Run: ottla why under-replicated"

      - alert: OttlaUncleanLeaderElection
        expr: sum by (job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{job=~"ottla.*"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica of {{ $labels.job }} that was not in sync has become leader. Records may be lost."

      - alert: OttlaLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount{job=~"ottla.*"} > 0
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} has failed. The node's log has the cause."

      - alert: OttlaRecordsLost
        expr: ottla_scrub_lost_offsets{job=~"ottla.*"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} offsets on {{ $labels.instance }} are damaged, and no intact copy exists."
          description: "Consumers get CORRUPT_MESSAGE there. Run: ottla health"

      - alert: OttlaSegmentsRepaired
        expr: increase(ottla_scrub_repairs_total{job=~"ottla.*"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired damaged segments. Its disk may be failing."

      - alert: OttlaCertificateExpiring
        expr: (ottla_certificate_expiry_timestamp_seconds{job=~"ottla.*"} - time()) / 86400 < 30
        labels: {severity: warning}
        annotations:
          summary: 'The certificate {{ $labels.subject }} of listener {{ $labels.listener }} on {{ $labels.instance }} has {{ printf "%.0f" $value }} days left.'

      - alert: OttlaRevocationListExpiring
        # A list may last only hours, so the rule fires in the last quarter of its period.
        expr: >
          ottla_revocation_list_expiry_timestamp_seconds{job=~"ottla.*"} - time()
            < (ottla_revocation_list_expiry_timestamp_seconds - ottla_revocation_list_issue_timestamp_seconds) / 4
        labels: {severity: critical}
        annotations:
          summary: "The revocation list of {{ $labels.issuer }} on {{ $labels.instance }} has {{ $value | humanizeDuration }} left."
          description: "When it expires, the listener {{ $labels.listener }} refuses all certificates of this issuer."

  - name: ottla-tiered-storage
    rules:
      - alert: OttlaRemoteStoreFailing
        expr: ottla_tiering_store_failure_seconds{job=~"ottla.*"} > 300
        labels: {severity: critical}
        annotations:
          summary: "Calls of {{ $labels.instance }} to the object store have failed for {{ $value | humanizeDuration }}."
          description: "Old records may be unreadable, and segments stay on the local disks. Run: ottla health"

      - alert: OttlaRemoteMetadataNotReady
        expr: ottla_tiering_metadata_ready{job=~"ottla.*"} == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use the topic __remote_log_metadata."
          description: "Run: ottla health"

      - alert: OttlaUploadsOverdue
        expr: sum by (job) (ottla_tiering_overdue_partitions{job=~"ottla.*"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have records that should be in the object store by now."
          description: "Run: ottla health"

      - alert: OttlaBackupStale
        expr: max by (job) (ottla_backup_overdue{job=~"ottla.*"}) == 1 or max by (job) (ottla_backup_writer{job=~"ottla.*"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.job }} is overdue, or no broker writes it."
          description: "A restore would lack recent settings, group offsets and records. Run: ottla health"

      - alert: OttlaDataLost
        expr: max by (job) (ottla_backup_losses{job=~"ottla.*"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has lost data that an earlier backup still has."
          description: "Restore it before that backup expires. Run: ottla health"

  - name: ottla-links
    rules:
      - alert: OttlaLinkCopyFailed
        expr: max by (job, link, topic) (ottla_link_copy_state{job=~"ottla.*",state="FAILED"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The copy {{ $labels.topic }} of the link {{ $labels.link }} has failed, and waits for an operator."
          description: "Run: ottla cluster-links --describe"

      - alert: OttlaLinkLagUnknown
        # A partition without a leader counts too, since no broker measures it. Paused and failed copies are left out.
        expr: >
          count by (job, link) (
            max by (job, link, topic) (ottla_link_partitions{job=~"ottla.*"}) > sum by (job, link, topic) (ottla_link_measured_partitions)
              unless on (job, link, topic) ottla_link_copy_state{state=~"PAUSED|FAILED"})
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The lag of {{ $value }} copies of the link {{ $labels.link }} is unknown."
          description: "Run: ottla cluster-links --describe"

      - alert: OttlaLinkBehind
        # Adjust the number to the throughput of the link.
        expr: sum by (job, link) (ottla_link_lag{job=~"ottla.*"}) > 1000000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The link {{ $labels.link }} is at least {{ $value | humanize }} offsets behind its source."

      - alert: OttlaLinkLostRecords
        # The largest earlier sum is compared, since a change of leaders lowers the sum for a moment.
        expr: >
          sum by (job, link, topic) (ottla_link_lost_offsets{job=~"ottla.*"}) > 0
            unless sum by (job, link, topic) (ottla_link_lost_offsets)
              <= max_over_time((sum by (job, link, topic) (ottla_link_lost_offsets))[1h:1m] offset 15m)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The source of the link {{ $labels.link }} has deleted records of {{ $labels.topic }} before they were copied."

  - name: ottla-delivery
    rules:
      - alert: OttlaDeliveryStalled
        expr: max by (job, topic) (ottla_delivery_stalled{job=~"ottla.*"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The due records of {{ $labels.topic }} are not delivered."
          description: "Run: ottla health"

  - name: ottla-performance
    rules:
      - alert: OttlaSlowJournal
        expr: >
          histogram_quantile(0.99, sum by (job, instance, log_dir, le)
            (rate(ottla_journal_commit_duration_seconds_bucket{job=~"ottla.*"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Durable writes to {{ $labels.log_dir }} on {{ $labels.instance }} take up to {{ $value | humanizeDuration }}."

      - alert: OttlaCpuSaturated
        expr: kafka_network_socketserver_networkprocessoravgidlepercent{job=~"ottla.*"} < 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is idle for only {{ $value | humanizePercentage }} of the time. It needs more processors, or a higher CPU limit."

      - alert: OttlaFileDescriptorsLow
        # Clients wait from 65% of the limit on. Files of logs do not count, since they are closed when needed.
        expr: (process_open_fds{job=~"ottla.*"} - ottla_log_files_open) / process_max_fds > 0.6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors, not counting logs."

      - alert: OttlaHangingTransactions
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount{job=~"ottla.*"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Overdue transactions block read_committed consumers in {{ $value }} partitions on {{ $labels.instance }}."
          description: "Run: ottla transactions find-hanging --broker-id ID"

      - alert: OttlaDeadLettersWaiting
        expr: ottla_dead_letter_stored_records{job=~"ottla.*"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records wait for a dead letter, which eventually stops their share groups."
          description: "The brokers' logs name the cause. A partition with a new leader also needs a member that fetches."

      - alert: OttlaConsumerLag
        # OttlaGroupStopped covers the groups without members.
        expr: >
          max by (job, consumergroup) (kafka_consumer_lag_millis{job=~"ottla.*"}) / 1000 > 600
            and on (job, consumergroup) kafka_consumergroup_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} is about {{ $value | humanizeDuration }} behind."
          description: "Run: ottla why lag GROUP"

      - alert: OttlaGroupStopped
        expr: max by (job, consumergroup) (ottla_group_status{job=~"ottla.*", status=~"STALL|STOP"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} has stopped or stalled, and records are waiting."
          description: "Run: ottla why lag GROUP"

      - alert: OttlaConsumerSkippedRecords
        # The series of a topic appears only with its first skip, so the rule uses the broker's total.
        expr: increase(ottla_consumer_skipped_offsets_total{job=~"ottla.*", topic=""}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Records on {{ $labels.instance }} were deleted before a consumer had read them."
          description: "Run: ottla health"

      - alert: OttlaGroupLosingRecords
        expr: max by (job, consumergroup) (ottla_group_status{job=~"ottla.*", status=~"EXPIRING|LOST"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Records that the group {{ $labels.consumergroup }} has not read are deleted, or will be within the hour."
          description: "Run: ottla why lag GROUP"
