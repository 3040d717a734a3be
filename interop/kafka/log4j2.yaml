# Everything to stderr; -Dinterop.log=INFO makes it talk.
Configuration:
  Appenders:
    Console:
      name: stderr
      target: SYSTEM_ERR
      PatternLayout:
        pattern: "[%d] %p %m (%c)%n"
  Loggers:
    # -Dinterop.quota.log=DEBUG logs each throttled request.
    Logger:
      name: org.apache.kafka.server.quota.ClientQuotaManager
      level: "${sys:interop.quota.log:-WARN}"
    Root:
      level: "${sys:interop.log:-WARN}"
      AppenderRef:
        - ref: stderr
