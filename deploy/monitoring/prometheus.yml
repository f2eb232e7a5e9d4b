# An example for Prometheus. Use one job for each cluster, with `rollcall` in its name.
rule_files:
  - alerts.yml

scrape_configs:
  - job_name: rollcall
    metrics_path: /nacos/actuator/prometheus
    scrape_interval: 15s
    static_configs:
      # Each node, and no load balancer. These are the nodes of scripts/run-cluster.sh.
      - targets: ["127.0.0.1:8848", "127.0.0.1:8858", "127.0.0.1:8868"]
