# A Prometheus configuration for HaAgent. List the REST API of every member of every cluster as a target.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - haagent.rules.yml

scrape_configs:
  # The alert HaAgentDown selects the targets by this job name.
  - job_name: haagent
    # If the REST API uses TLS, enable these lines.
    # scheme: https
    # tls_config:
    #   ca_file: /etc/prometheus/haagent-ca.crt
    static_configs:
      - targets: ["10.0.0.11:8008", "10.0.0.12:8008", "10.0.0.13:8008"]
