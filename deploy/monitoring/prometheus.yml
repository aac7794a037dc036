# A Prometheus on the machine of the server. If you have one already, add the rules and the job to its configuration.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - memql-alerts.yml

scrape_configs:
  - job_name: memql # The alerts and the dashboard expect this name.
    authorization:
      credentials_file: /etc/prometheus/memql.token
    static_configs:
      - targets: ["127.0.0.1:8484"]
