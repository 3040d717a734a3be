# Recording rules that give Ottla's metrics the names which Cruise Control's Prometheus sampler asks for. See docs/operate/monitoring.md.
groups:
  - name: ottla-cruise-control
    interval: 15s
    rules:
      # The sampler takes a broker's CPU load from this metric of the node exporter. Delete the rule if that exporter runs beside your brokers.
      - record: node_cpu_seconds_total
        labels: {mode: idle}
        # A sample is recorded only once. A repeated one would look like a fully loaded CPU.
        expr: >-
          kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count_total{job=~"ottla.*"} / 1e9
          and time() - timestamp(kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count_total{job=~"ottla.*"}) < 15

      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: BytesInPerSec}
        expr: rate(kafka_server_brokertopicmetrics_bytesin_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: BytesOutPerSec}
        expr: rate(kafka_server_brokertopicmetrics_bytesout_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: ReplicationBytesInPerSec}
        expr: rate(kafka_server_brokertopicmetrics_replicationbytesin_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: ReplicationBytesOutPerSec}
        expr: rate(kafka_server_brokertopicmetrics_replicationbytesout_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: TotalFetchRequestsPerSec}
        expr: rate(kafka_server_brokertopicmetrics_totalfetchrequests_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: TotalProduceRequestsPerSec}
        expr: rate(kafka_server_brokertopicmetrics_totalproducerequests_total{job=~"ottla.*"}[1m])
      - record: kafka_server_BrokerTopicMetrics_OneMinuteRate
        labels: {name: MessagesInPerSec}
        expr: rate(kafka_server_brokertopicmetrics_messagesin_total{job=~"ottla.*"}[1m])
      - record: kafka_log_Log_Value
        labels: {name: Size}
        expr: kafka_log_log_size{job=~"ottla.*",topic!="__cluster_metadata"}
      - record: kafka_network_RequestMetrics_OneMinuteRate
        labels: {name: RequestsPerSec}
        expr: rate(kafka_network_requestmetrics_requests_total{job=~"ottla.*"}[1m])
      - record: kafka_network_RequestChannel_Value
        labels: {name: RequestQueueSize}
        expr: kafka_network_requestchannel_requestqueuesize{job=~"ottla.*"}
      - record: kafka_network_RequestChannel_Value
        labels: {name: ResponseQueueSize}
        expr: kafka_network_requestchannel_responsequeuesize{job=~"ottla.*",processor=""}
      - record: kafka_server_KafkaRequestHandlerPool_OneMinuteRate
        labels: {name: RequestHandlerAvgIdlePercent}
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{job=~"ottla.*"}
      - record: kafka_log_LogFlushStats_OneMinuteRate
        labels: {name: LogFlushRateAndTimeMs}
        expr: rate(kafka_log_logflushstats_logflushrateandtimems_count_total{job=~"ottla.*"}[1m])

      # Ottla has no means and maximums of times. The median and the 99.9th percentile stand in for them.
      - record: kafka_network_RequestMetrics_Mean
        labels: {name: RequestQueueTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_requestqueuetimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_50thPercentile
        labels: {name: RequestQueueTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_requestqueuetimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_Max
        labels: {name: RequestQueueTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_requestqueuetimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_network_RequestMetrics_999thPercentile
        labels: {name: RequestQueueTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_requestqueuetimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_network_RequestMetrics_Mean
        labels: {name: LocalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_localtimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_50thPercentile
        labels: {name: LocalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_localtimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_Max
        labels: {name: LocalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_localtimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_network_RequestMetrics_999thPercentile
        labels: {name: LocalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_localtimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_network_RequestMetrics_Mean
        labels: {name: TotalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_totaltimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_50thPercentile
        labels: {name: TotalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_totaltimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_network_RequestMetrics_Max
        labels: {name: TotalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_totaltimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_network_RequestMetrics_999thPercentile
        labels: {name: TotalTimeMs}
        expr: max without (quantile) (kafka_network_requestmetrics_totaltimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_log_LogFlushStats_Mean
        labels: {name: LogFlushRateAndTimeMs}
        expr: max without (quantile) (kafka_log_logflushstats_logflushrateandtimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_log_LogFlushStats_50thPercentile
        labels: {name: LogFlushRateAndTimeMs}
        expr: max without (quantile) (kafka_log_logflushstats_logflushrateandtimems{job=~"ottla.*",quantile=~"0.50?"})
      - record: kafka_log_LogFlushStats_Max
        labels: {name: LogFlushRateAndTimeMs}
        expr: max without (quantile) (kafka_log_logflushstats_logflushrateandtimems{job=~"ottla.*",quantile=~"0.999"})
      - record: kafka_log_LogFlushStats_999thPercentile
        labels: {name: LogFlushRateAndTimeMs}
        expr: max without (quantile) (kafka_log_logflushstats_logflushrateandtimems{job=~"ottla.*",quantile=~"0.999"})
