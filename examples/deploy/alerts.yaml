# Alert rules for prometheus.yaml. libdht/doc/reference/monitoring.md says what to do about each alert.

groups:
  - name: dhtd
    rules:
      # The other critical rules need a node that answers. Service discovery drops the targets of deleted pods, so this
      # rule remembers a job for a day.
      - alert: DhtdClusterDown
        expr: group by (job) (last_over_time(up{job=~"dhtd.*"}[1d])) unless on (job) up{job=~"dhtd.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} can be scraped. Check the nodes, their certificate, and the token."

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

      - alert: DhtdNoFaultTolerance
        expr: max by (job) (dhtd_warnings{kind="no_fault_tolerance"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One more failure can stop {{ $labels.job }}. 'dht status' says what is missing."

      - alert: DhtdClusterChanged
        expr: count by (job) (group by (job, id) (last_over_time(dhtd_cluster_info[1d]))) > 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has had several cluster ids within a day, so clients may have used an empty table."

      - alert: DhtdCertificateRefused
        expr: max by (job) (dhtd_warnings{kind="certificate_refused"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Members of {{ $labels.job }} refuse a certificate. Restart no member. 'dht status' names it."

      # A symptom may come and go while its cause lasts, so the next four rules bridge gaps of two minutes.
      - alert: DhtdDiskSlow
        expr: max_over_time(dhtd_storage_sync_pending_seconds[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of {{ $labels.instance }} take up to {{ $value | humanizeDuration }}. Check its disk."

      - alert: DhtdLinkBroken
        expr: max by (job) (max_over_time(dhtd_symptoms{kind=~"broken_link|small_frames_only"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Members of {{ $labels.job }} cannot reach each other. 'dht status' names them. Check the network."

      - alert: DhtdMemberExcluded
        expr: max by (job) (max_over_time(dhtd_symptoms{kind="excluded"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} is excluded. 'dht status' names it, and the disk or link to repair."

      - alert: DhtdCopiesStalled
        expr: max by (job) (max_over_time(dhtd_symptoms{kind="stalled_copies"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Copies in {{ $labels.job }} do not advance. 'dht status' names the sender. Read its log."

      - alert: DhtdKeysBlocked
        expr: max by (job) (dhtd_warnings{kind="blocking_intent"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction blocks keys of {{ $labels.job }}. 'dht status' names the member that it waits for."

      # Each of these two warnings lasts until 15 minutes after the last refusal.
      - alert: DhtdScriptsRefused
        expr: max by (job) (dhtd_warnings{kind="refused_scripts"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.job }} send scripts that are refused. Start all nodes with --lua."

      - alert: DhtdCommandsRefused
        expr: max by (job) (dhtd_warnings{kind="refused_commands"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.job }} send commands that dhtd lacks. See 'dht status' and redis.md."

      - alert: DhtdRequestsSlow
        expr: histogram_quantile(0.99, rate(dhtd_request_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the {{ $labels.protocol }} requests to {{ $labels.instance }} take more than 250 ms."

      - alert: DhtdLoopStalled
        expr: |
          increase(dhtd_loop_step_seconds_count[10m])
            - ignoring (le) increase(dhtd_loop_step_seconds_bucket{le="0.1"}[10m]) > 0.5
          or increase(dhtd_loop_delay_seconds_count[10m])
            - ignoring (le) increase(dhtd_loop_delay_seconds_bucket{le=~"1|1.0"}[10m]) > 0.5
        labels: {severity: warning}
        annotations:
          summary: "A thread of {{ $labels.instance }} stood still, and its clients waited. The log names the cause."

      # Puts are refused when dhtd_space_free_bytes is 0, which leaves a disk the room for a compaction.
      # A cluster that evicts is meant to be full.
      - alert: DhtdSpaceLow
        expr: |
          dhtd_space_free_bytes <= 0.15 * (dhtd_space_used_bytes + dhtd_space_free_bytes)
            unless on (job) dhtd_evicted_total > 0
          or dhtd_storage_free_bytes < 2 ^ 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little memory or disk space left. Make space, or add nodes."

      - alert: DhtdPutsRefused
        expr: max by (job) (max_over_time(dhtd_warnings{kind="puts_refused"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} is full, and refuses puts. 'dht status' names it."

      # The metric covers only collections in use, so the rule remembers it for an hour.
      - alert: DhtdCollectionNearlyFull
        expr: max by (job) (max_over_time(dhtd_collection_fill_ratio[1h])) >= 0.8
        labels: {severity: warning}
        annotations:
          summary: "A collection of {{ $labels.job }} is {{ $value | humanizePercentage }} full. See 'dht top'."

      - alert: DhtdNoRoomForCopies
        expr: max by (job) (dhtd_partitions_waiting_for_room) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no room for a copy. Make space, or add nodes."

      - alert: DhtdNoRoomForLoss
        expr: max by (job) (dhtd_warnings{kind=~"no_room_for_(member|zone)_loss"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has no room to restore the copies of a lost member or zone. See 'dht status'."

      - alert: DhtdCopiesFaulty
        expr: max by (job, kind) (max_over_time(dhtd_copy_faults{kind=~"damaged|different"}[2m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has {{ $labels.kind }} copies. Keep all data directories, and see 'dht status'."

      - alert: DhtdMemberForked
        expr: max by (job) (dhtd_warnings{kind="forked_member"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} may have lost writes. Keep all data directories, and see 'dht status'."

      # The interval begins at the end of a pass, so the second interval is the time for the next pass.
      - alert: DhtdScrubOverdue
        expr: dhtd_scrub_age_seconds > 2 * (dhtd_scrub_interval_seconds > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has ended no scrub for {{ $value | humanizeDuration }}. Run 'dht verify'."

      - alert: DhtdDiskAtRisk
        expr: max by (job, kind) (dhtd_warnings{kind=~"slow_disk|directory_replaced|no_disk_reserve"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Check a disk of {{ $labels.job }} ({{ $labels.kind }}). 'dht status' names the member."

      - alert: DhtdClockWrong
        expr: max by (job) (dhtd_warnings{kind="wrong_clock"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The clock of a member of {{ $labels.job }} is over a minute off. 'dht status' names the member."

      - alert: DhtdCredentialsAtRisk
        expr: dhtd_certificate_expiry_timestamp_seconds - time() < 14 * 86400 or dhtd_credentials_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its certificate or authority expires within 14 days, or a file is unusable."

      # The first metric comes from dht-backup.service through the node exporter, the others from kube-state-metrics.
      - alert: DhtdBackupOld
        expr: |
          time() - (
            dht_backup_timestamp_seconds
            or kube_cronjob_status_last_successful_time{cronjob="dht-backup"}
            or kube_cronjob_created{cronjob="dht-backup"}
          ) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old. Read the log of dht-backup."

      # The metrics of a backup do not name its cluster. With several clusters, copy this rule for each, and add labels.
      # The label backup is the name of --metrics-file, so that a team's backup does not count.
      - alert: DhtdBackupMissing
        expr: |
          group by (job) (up{job=~"dhtd.*"})
          unless on () (
            dht_backup_timestamp_seconds{backup="cluster"}
            or kube_cronjob_status_last_successful_time{cronjob="dht-backup"}
          )
        for: 26h
        labels: {severity: critical}
        annotations:
          summary: "No backup of {{ $labels.job }} is known. Set up dht-backup, or read its log."

      - alert: DhtdBackupShrunk
        expr: dht_backup_shrunk == 1
        labels: {severity: critical}
        annotations:
          summary: "The last backup has less than half the entries of an older one. Check whether data was lost."
