# Prometheus for the cluster of "dhtd make-cluster cluster a b c". On Debian, as root:
#
#   install -m 644 examples/deploy/alerts.yaml cluster/operator/authority.pem /etc/prometheus/
#   install -m 640 -g prometheus cluster/operator/monitor.token /etc/prometheus/
#
# Then add the following to /etc/prometheus/prometheus.yml, and reload Prometheus.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # The rules need one job for each cluster, with a name that begins with dhtd.
  - job_name: dhtd
    scheme: https
    authorization: {credentials_file: monitor.token}
    # If the targets are IP addresses, as on Kubernetes, add a name of the certificate: "server_name: dhtd".
    tls_config: {ca_file: authority.pem}
    # Name each node, not a load balancer.
    static_configs:
      - targets: ["a:9876", "b:9876", "c:9876"]
