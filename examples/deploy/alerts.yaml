# Alert rules for prometheus.yaml. libdht/doc/monitoring.md says what to do about each alert.

groups:
  - name: dhtd
    rules:
      - alert: DhtdNoLeader
        expr: max by (job) (dhtd_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} has a leader, so requests are refused. Start the missing voters."

      # A node without a lease counts all partitions as unserved, even if the other nodes serve them.
      - alert: DhtdPartitionsUnserved
        expr: max by (job) (dhtd_partitions{state="unserved"} and ignoring (state) dhtd_lease_held == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are not served. Start the members that are down."

      # For /readyz and /dht/safe-to-stop, 503 is a regular answer.
      - alert: DhtdRequestsFailing
        expr: |
          sum by (job, instance) (rate(dhtd_requests_total{
            operation!~"root|healthz|readyz|safe_to_stop|metrics", result=~"unavailable|outcome_unknown|full"}[2m]))
          / sum by (job, instance) (rate(dhtd_requests_total{
            operation!~"root|healthz|readyz|safe_to_stop|metrics"}[2m]))
          > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail."

      - alert: DhtdNodeDown
        expr: up{job=~"dhtd.*"} == 0 or dhtd_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped, or is not ready. Read its log."

      - alert: DhtdRedundancyLow
        expr: |
          max by (job) (
            (dhtd_partitions{state="under_replicated"} or dhtd_voters - dhtd_voters_reachable)
            and ignoring (state) dhtd_lease_held == 1
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} lacks copies or a voter. Stop no node, and start the members that are down."

      - alert: DhtdRequestsSlow
        expr: histogram_quantile(0.99, rate(dhtd_request_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the {{ $labels.protocol }} requests to {{ $labels.instance }} take more than 250 ms."

      # Puts are refused from 90% of the memory limit on. A cluster that evicts is meant to be full.
      - alert: DhtdSpaceLow
        expr: |
          (dhtd_memory_bytes / (dhtd_memory_limit_bytes > 0) > 0.8 unless on (job) dhtd_evicted_total > 0)
          or dhtd_storage_free_bytes < 2 ^ 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little memory or disk space left. Make space, or add nodes."

      - alert: DhtdCredentialsAtRisk
        expr: dhtd_certificate_expiry_timestamp_seconds - time() < 14 * 86400 or dhtd_credentials_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 14 days, or a changed file is unusable."
