# Lets Prometheus watch a node on the same machine: prometheus --config.file=config/prometheus.yml
global:
  scrape_interval: 10s  # The rules of the objectives look at windows of one minute.
  evaluation_interval: 10s
rule_files:
  - alerts/*.yaml
scrape_configs:
  - job_name: troupe  # The alerts and the dashboard use this name.
    static_configs:
      - targets: ["127.0.0.1:8080"]
    # A node on another machine needs TLS and the token of `troupe token viewer prometheus`:
    # scheme: https
    # authorization:
    #   credentials_file: /etc/prometheus/troupe.token
