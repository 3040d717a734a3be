# Alert rules for `ottla mirror-maker --metrics-listener`. They expect a job name that begins with "ottla-mirror".
# See docs/guide/mirroring.md.
groups:
  - name: ottla-mirror
    rules:
      - alert: OttlaMirrorDown
        expr: max by (job) (up{job=~"ottla-mirror.*"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No process of {{ $labels.job }} answers the scrapes."

      - alert: OttlaMirrorLagUnknown
        # Flows that only write heartbeats have no latency histogram.
        expr: >
          count by (job, source, target) (ottla_mirror_replication_latency_seconds_count)
            unless on (job, source, target) ottla_mirror_flow_lag
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The lag from {{ $labels.source }} to {{ $labels.target }} is unknown. The mirror's log has the cause."

      - alert: OttlaMirrorClusterUnreachable
        expr: ottla_mirror_cluster_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the cluster {{ $labels.cluster }}."

      - alert: OttlaMirrorBehind
        # Adjust the number to the throughput of the flow.
        expr: max by (job, source, target) (ottla_mirror_flow_lag) > 1000000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} is {{ $value | humanize }} offsets behind {{ $labels.source }}."

      - alert: OttlaMirrorPartitionStalled
        # The lag has not fallen for 20 minutes: longer than a transaction or a refresh of the topics takes by default.
        expr: ottla_mirror_lag > 0 and resets(ottla_mirror_lag[5m]) == 0
        for: 20m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} is {{ $value }} offsets behind on {{ $labels.target }}, and does not catch up."
          description: "If ottla_mirror_blocked_partitions is above 0, run on the source: ottla transactions find-hanging --broker-id ID"

      - alert: OttlaMirrorPartitionStopped
        expr: ottla_mirror_stopped_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.topic }} are not copied to {{ $labels.target }}. The mirror's log has the remedy."

      - alert: OttlaMirrorLostRecords
        expr: increase(ottla_mirror_lost_offsets_total[15m]) > 0 or (ottla_mirror_lost_offsets_total > 0 unless ottla_mirror_lost_offsets_total offset 15m)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.source }} has deleted records of {{ $labels.topic }} before they were copied."

      - alert: OttlaMirrorShorterRetention
        expr: ottla_mirror_retention_warnings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} copies on {{ $labels.target }} may lose records sooner than their sources. The mirror's log names them."

      - alert: OttlaMirrorActivityFailing
        expr: ottla_mirror_failing_activities > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} activities from {{ $labels.source }} to {{ $labels.target }} fail on {{ $labels.instance }}. Its log names them."
