# Scrapes the three nodes of `ottla cluster up`. See docs/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # Every broker and controller.
  - job_name: ottla
    static_configs:
      - targets: ["localhost:9644", "localhost:9645", "localhost:9646"]

  # One address, since every broker serves the same values. Prefer a load balancer or a Kubernetes service.
  - job_name: ottla-cluster
    metrics_path: /metrics/cluster
    static_configs:
      - targets: ["localhost:9644"]
