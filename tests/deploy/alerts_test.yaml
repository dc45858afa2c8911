# For "promtool test rules". A series has one value a minute. The name of a job or an instance says which case it is.
# Each test lists all alerts that fire, so the other cases and the other rules must be silent.

rule_files: [../../examples/deploy/alerts.yaml]

tests:
  - name: DhtdNoLeader
    interval: 1m
    input_series:
      - {series: 'dhtd_has_leader{job="no-majority"}', values: 0+0x20}
      - {series: 'dhtd_has_leader{job="election"}', values: 1 0 1+0x18}
      - {series: 'dhtd_has_leader{job="one-cut-off", instance="a"}', values: 0+0x20}
      - {series: 'dhtd_has_leader{job="one-cut-off", instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdNoLeader", job="no-majority"}', value: 1}

  - name: DhtdPartitionsUnserved
    interval: 1m
    input_series:
      - {series: 'dhtd_partitions{job="copies-lost", state="unserved"}', values: 300+0x20}
      - {series: 'dhtd_lease_held{job="copies-lost"}', values: 1+0x20}
      - {series: 'dhtd_partitions{job="takeover", state="unserved"}', values: 0 300 0+0x18}
      - {series: 'dhtd_lease_held{job="takeover"}', values: 1+0x20}
      - {series: 'dhtd_partitions{job="cut-off", state="unserved"}', values: 1024+0x20}
      - {series: 'dhtd_lease_held{job="cut-off"}', values: 0+0x20}
      - {series: 'dhtd_partitions{job="takeover", state="healthy"}', values: 700+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdPartitionsUnserved", job="copies-lost"}', value: 1}

  - name: DhtdRequestsFailing
    interval: 1m
    input_series:
      - {series: 'dhtd_requests_total{instance="2-percent", operation="put", result="ok"}', values: 0+980x20}
      - {series: 'dhtd_requests_total{instance="2-percent", operation="put", result="unavailable"}', values: 0+20x20}
      - {series: 'dhtd_requests_total{instance="2-percent", operation="healthz", result="ok"}', values: 0+9000x20}
      - {series: 'dhtd_requests_total{instance="full", operation="put", result="full"}', values: 0+9x20}
      - {series: 'dhtd_requests_total{instance="unknown", operation="put", result="outcome_unknown"}', values: 0+9x20}
      - {series: 'dhtd_requests_total{instance="rare", operation="put", result="ok"}', values: 0+995x20}
      - {series: 'dhtd_requests_total{instance="rare", operation="put", result="unavailable"}', values: 0+5x20}
      - series: 'dhtd_requests_total{instance="one-burst", operation="put", result="unavailable"}'
        values: 0+0x5 900+0x14
      - {series: 'dhtd_requests_total{instance="idle", operation="put", result="unavailable"}', values: 0+0x20}
      - {series: 'dhtd_requests_total{instance="wrong-client", operation="put", result="denied"}', values: 0+9x20}
      - {series: 'dhtd_requests_total{instance="wrong-client", operation="put", result="rejected"}', values: 0+9x20}
      - {series: 'dhtd_requests_total{instance="probed", operation="put", result="ok"}', values: 0+9x20}
      - {series: 'dhtd_requests_total{instance="probed", operation="readyz", result="unavailable"}', values: 0+9x20}
      - series: 'dhtd_requests_total{instance="probed", operation="safe_to_stop", result="unavailable"}'
        values: 0+9x20
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdRequestsFailing", instance="2-percent"}', value: 1}
          - {labels: '{alertname="DhtdRequestsFailing", instance="full"}', value: 1}
          - {labels: '{alertname="DhtdRequestsFailing", instance="unknown"}', value: 1}

  - name: DhtdNodeDown
    interval: 1m
    input_series:
      - {series: 'up{job="dhtd", instance="dead"}', values: 0+0x20}
      - {series: 'up{job="dhtd", instance="not-ready"}', values: 1+0x20}
      - {series: 'dhtd_ready{job="dhtd", instance="not-ready"}', values: 0+0x20}
      - {series: 'up{job="dhtd", instance="restarted"}', values: 1 0 0 1+0x17}
      - {series: 'dhtd_ready{job="dhtd", instance="restarted"}', values: 1 stale _ 0 1+0x16}
      - {series: 'up{job="web", instance="no-dhtd"}', values: 0+0x20}
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdNodeDown", instance="dead"}', value: 1}
          - {labels: '{alertname="DhtdNodeDown", instance="not-ready"}', value: 1}

  - name: DhtdRedundancyLow
    interval: 1m
    input_series:
      - {series: 'dhtd_partitions{job="few-copies", state="under_replicated"}', values: 600+0x20}
      - {series: 'dhtd_voters{job="few-copies"}', values: 3+0x20}
      - {series: 'dhtd_voters_reachable{job="few-copies"}', values: 3+0x20}
      - {series: 'dhtd_lease_held{job="few-copies"}', values: 1+0x20}
      - {series: 'dhtd_partitions{job="voter-down", state="under_replicated"}', values: 0+0x20}
      - {series: 'dhtd_voters{job="voter-down"}', values: 3+0x20}
      - {series: 'dhtd_voters_reachable{job="voter-down"}', values: 2+0x20}
      - {series: 'dhtd_lease_held{job="voter-down"}', values: 1+0x20}
      - {series: 'dhtd_partitions{job="repaired", state="under_replicated"}', values: 600+0x7 0+0x12}
      - {series: 'dhtd_voters{job="repaired"}', values: 3+0x20}
      - {series: 'dhtd_voters_reachable{job="repaired"}', values: 2+0x3 3+0x16}
      - {series: 'dhtd_lease_held{job="repaired"}', values: 1+0x20}
      - {series: 'dhtd_partitions{job="cut-off", state="under_replicated"}', values: 0+0x20}
      - {series: 'dhtd_voters{job="cut-off"}', values: 3+0x20}
      - {series: 'dhtd_voters_reachable{job="cut-off"}', values: 0+0x20}
      - {series: 'dhtd_lease_held{job="cut-off"}', values: 0+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdRedundancyLow", job="few-copies"}', value: 1}
          - {labels: '{alertname="DhtdRedundancyLow", job="voter-down"}', value: 1}

  - name: DhtdDiskSlow
    interval: 1m
    input_series:
      - {series: 'dhtd_storage_sync_pending_seconds{instance="hangs"}', values: 3+60x20}
      - {series: 'dhtd_storage_sync_pending_seconds{instance="often-slow"}', values: 1 0 1 0 1 0 1 0 1 0+0x11}
      - {series: 'dhtd_storage_sync_pending_seconds{instance="compaction"}', values: 0 1 0+0x18}
      - {series: 'dhtd_storage_sync_pending_seconds{instance="fast"}', values: 0+0x20}
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdDiskSlow", instance="hangs"}', value: 1}
          - {labels: '{alertname="DhtdDiskSlow", instance="often-slow"}', value: 1}

  - name: DhtdLinkBroken
    interval: 1m
    input_series:
      - {series: 'dhtd_symptoms{job="cut", kind="broken_link"}', values: 1+0x20}
      - {series: 'dhtd_symptoms{job="mtu", kind="small_frames_only"}', values: 1 0 1 0 1 0 1 0 1 0+0x11}
      - {series: 'dhtd_symptoms{job="short-cut", kind="broken_link"}', values: 0 1 0+0x18}
      - {series: 'dhtd_symptoms{job="other-kind", kind="slow_disk"}', values: 1+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdLinkBroken", job="cut"}', value: 1}
          - {labels: '{alertname="DhtdLinkBroken", job="mtu"}', value: 1}

  - name: DhtdMemberExcluded
    interval: 1m
    input_series:
      - {series: 'dhtd_symptoms{job="excluded", kind="excluded"}', values: 1+0x20}
      - {series: 'dhtd_symptoms{job="relapses", kind="excluded"}', values: 1 0 1 0 1 0 1 0 1 0+0x11}
      - {series: 'dhtd_symptoms{job="returned", kind="excluded"}', values: 0 1 0+0x18}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdMemberExcluded", job="excluded"}', value: 1}
          - {labels: '{alertname="DhtdMemberExcluded", job="relapses"}', value: 1}

  - name: DhtdCopiesStalled
    interval: 1m
    input_series:
      - {series: 'dhtd_symptoms{job="stalled", kind="stalled_copies"}', values: 1+0x20}
      - {series: 'dhtd_symptoms{job="stalls-again", kind="stalled_copies"}', values: 1 0 1 0 1 0 1 0 1 0+0x11}
      - {series: 'dhtd_symptoms{job="resumed", kind="stalled_copies"}', values: 0 1 0+0x18}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdCopiesStalled", job="stalled"}', value: 1}
          - {labels: '{alertname="DhtdCopiesStalled", job="stalls-again"}', value: 1}

  - name: DhtdRequestsSlow
    interval: 1m
    input_series:
      - {series: 'dhtd_request_duration_seconds_bucket{instance="2-percent", le="0.25"}', values: 0+980x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="2-percent", le="0.5"}', values: 0+1000x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="2-percent", le="+Inf"}', values: 0+1000x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="rare", le="0.25"}', values: 0+995x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="rare", le="0.5"}', values: 0+1000x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="rare", le="+Inf"}', values: 0+1000x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="one-burst", le="0.25"}', values: 0+0x20}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="one-burst", le="0.5"}', values: 0+0x3 900+0x16}
      - {series: 'dhtd_request_duration_seconds_bucket{instance="one-burst", le="+Inf"}', values: 0+0x3 900+0x16}
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdRequestsSlow", instance="2-percent"}', value: 1}

  - name: DhtdLoopStalled
    interval: 1m
    input_series:
      - {series: 'dhtd_loop_step_seconds_count{instance="long-step"}', values: 0+1000x20}
      - {series: 'dhtd_loop_step_seconds_bucket{instance="long-step", le="0.1"}', values: 0+1000x9 9999+1000x10}
      - {series: 'dhtd_loop_delay_seconds_count{instance="blocked"}', values: 0+240x20}
      - {series: 'dhtd_loop_delay_seconds_bucket{instance="blocked", le="1"}', values: 0+240x9 2399+240x10}
      - {series: 'dhtd_loop_step_seconds_count{instance="busy"}', values: 0+1000x20}
      - {series: 'dhtd_loop_step_seconds_bucket{instance="busy", le="0.1"}', values: 0+1000x20}
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdLoopStalled", instance="long-step"}', value: 1}
          - {labels: '{alertname="DhtdLoopStalled", instance="blocked"}', value: 1}

  - name: DhtdSpaceLow
    interval: 1m
    input_series:
      - {series: 'dhtd_space_used_bytes{job="memory-low"}', values: 85+0x20}
      - {series: 'dhtd_space_free_bytes{job="memory-low"}', values: 5+0x20}
      - {series: 'dhtd_space_used_bytes{job="memory-free"}', values: 75+0x20}
      - {series: 'dhtd_space_free_bytes{job="memory-free"}', values: 15+0x20}
      - {series: 'dhtd_space_used_bytes{job="no-limit"}', values: 85+0x20}
      - {series: 'dhtd_evicted_total{job="cache"}', values: 7+0x20}
      - {series: 'dhtd_evicted_total{job="memory-low"}', values: 0+0x20}
      - {series: 'dhtd_storage_free_bytes{job="disk-low"}', values: 1000000000+0x20}
      - {series: 'dhtd_storage_free_bytes{job="compaction"}', values: 2e9 1e9 2e9+0x18}
      - {series: 'dhtd_storage_free_bytes{job="large-disk-low"}', values: 3e9+0x20}
      - {series: 'dhtd_space_used_bytes{job="large-disk-low"}', values: 7e9+0x20}
      - {series: 'dhtd_space_free_bytes{job="large-disk-low"}', values: 1e9+0x20}
      - {series: 'dhtd_space_used_bytes{job="disk-free"}', values: 6e9+0x20}
      - {series: 'dhtd_space_free_bytes{job="disk-free"}', values: 2e9+0x20}
      - {series: 'dhtd_space_used_bytes{job="cache"}', values: 90+0x20}
      - {series: 'dhtd_space_free_bytes{job="cache"}', values: 10+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdSpaceLow", job="memory-low"}', value: 1}
          - {labels: '{alertname="DhtdSpaceLow", job="disk-low"}', value: 1}
          - {labels: '{alertname="DhtdSpaceLow", job="large-disk-low"}', value: 1}

  - name: DhtdPutsRefused, DhtdNoRoomForCopies and DhtdNoRoomForLoss
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="often-full", kind="puts_refused"}', values: 1 0 1 0 1 0 1 0 1 0+0x11}
      - {series: 'dhtd_warnings{job="once-full", kind="puts_refused"}', values: 0 1 0+0x18}
      - {series: 'dhtd_partitions_waiting_for_room{job="waiting"}', values: 12+0x20}
      - {series: 'dhtd_partitions_waiting_for_room{job="restart"}', values: 0 12 12 0+0x17}
      - {series: 'dhtd_warnings{job="member", kind="no_room_for_member_loss"}', values: 1+0x20}
      - {series: 'dhtd_warnings{job="zone", kind="no_room_for_zone_loss"}', values: 1+0x20}
      - {series: 'dhtd_warnings{job="small-node", kind="no_room_for_share"}', values: 1+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdPutsRefused", job="often-full"}', value: 1}
          - {labels: '{alertname="DhtdNoRoomForCopies", job="waiting"}', value: 1}
          - {labels: '{alertname="DhtdNoRoomForLoss", job="member"}', value: 1}
          - {labels: '{alertname="DhtdNoRoomForLoss", job="zone"}', value: 1}

  - name: DhtdCopiesFaulty, DhtdScrubOverdue and DhtdClockWrong
    interval: 1m
    input_series:
      - {series: 'dhtd_copy_faults{job="damaged", kind="damaged"}', values: 0 1+0x70}
      - {series: 'dhtd_copy_faults{job="different", kind="different"}', values: 0 1+0x70}
      - {series: 'dhtd_copy_faults{job="power-cut", kind="suspect"}', values: 0 1 0+0x70}
      - {series: 'dhtd_scrub_age_seconds{job="overdue"}', values: 1300000+60x70}
      - {series: 'dhtd_scrub_interval_seconds{job="overdue"}', values: 604800+0x70}
      - {series: 'dhtd_scrub_age_seconds{job="long-pass"}', values: 900000+60x70}
      - {series: 'dhtd_scrub_interval_seconds{job="long-pass"}', values: 604800+0x70}
      - {series: 'dhtd_scrub_age_seconds{job="off"}', values: 1300000+60x70}
      - {series: 'dhtd_scrub_interval_seconds{job="off"}', values: 0+0x70}
      - {series: 'dhtd_warnings{job="clock", kind="wrong_clock"}', values: 0 1 0+0x70}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="DhtdCopiesFaulty", job="damaged"}', value: 1}
          - {labels: '{alertname="DhtdCopiesFaulty", job="different"}', value: 1}
          - {labels: '{alertname="DhtdScrubOverdue", job="overdue"}', value: 1}
          - {labels: '{alertname="DhtdClockWrong", job="clock"}', value: 1}

  - name: DhtdNoFaultTolerance, DhtdClusterChanged and DhtdCertificateRefused
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="two-left", kind="no_fault_tolerance"}', values: 1+0x20}
      - {series: 'dhtd_warnings{job="restart", kind="no_fault_tolerance"}', values: 1 1 0+0x18}
      - {series: 'dhtd_warnings{job="wrong-name", kind="certificate_refused"}', values: 1+0x20}
      - {series: 'dhtd_cluster_info{job="empty", id="1"}', values: 1 stale}
      - {series: 'dhtd_cluster_info{job="empty", id="2"}', values: _x15 1+0x5}
      - {series: 'dhtd_cluster_info{job="same", instance="a", id="1"}', values: 1+0x20}
      - {series: 'dhtd_cluster_info{job="same", instance="b", id="1"}', values: 1+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdNoFaultTolerance", job="two-left"}', value: 1}
          - {labels: '{alertname="DhtdCertificateRefused", job="wrong-name"}', value: 1}
          - {labels: '{alertname="DhtdClusterChanged", job="empty"}', value: 1}

  - name: DhtdDiskAtRisk
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="slow", kind="slow_disk"}', values: 1+0x5}
      - {series: 'dhtd_warnings{job="brief", kind="slow_disk"}', values: 0 0 0 0 1 1}
      - {series: 'dhtd_warnings{job="replaced", kind="directory_replaced"}', values: 1+0x5}
      - {series: 'dhtd_warnings{job="sparse", kind="no_disk_reserve"}', values: 1+0x5}
    promql_expr_test:
      - expr: group by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DhtdDiskAtRisk", job="slow"}', value: 1}
          - {labels: '{alertname="DhtdDiskAtRisk", job="replaced"}', value: 1}
          - {labels: '{alertname="DhtdDiskAtRisk", job="sparse"}', value: 1}

  - name: DhtdKeysBlocked
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="blocked", kind="blocking_intent"}', values: 1+0x3}
      - {series: 'dhtd_warnings{job="failover", kind="blocking_intent"}', values: 0 0 0 1}
    promql_expr_test:
      - expr: group by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="DhtdKeysBlocked", job="blocked"}', value: 1}

  - name: DhtdScriptsRefused and DhtdCommandsRefused
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="locks", kind="refused_scripts"}', values: 1+0x5}
      - {series: 'dhtd_warnings{job="queue", kind="refused_commands"}', values: 1+0x5}
      - {series: 'dhtd_warnings{job="cured", kind="refused_scripts"}', values: 1 1 1 0 0 0}
      - {series: 'dhtd_unknown_commands_total{job="probes"}', values: 0+100x5}
    promql_expr_test:
      - expr: group by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DhtdScriptsRefused", job="locks"}', value: 1}
          - {labels: '{alertname="DhtdCommandsRefused", job="queue"}', value: 1}

  - name: DhtdMemberForked
    interval: 1m
    input_series:
      - {series: 'dhtd_warnings{job="forked", kind="forked_member"}', values: 1}
      - {series: 'dhtd_warnings{job="whole", kind="forked_member"}', values: 0}
    promql_expr_test:
      - expr: group by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="DhtdMemberForked", job="forked"}', value: 1}

  - name: DhtdCollectionNearlyFull
    interval: 1m
    input_series:
      - {series: 'dhtd_collection_fill_ratio{job="below"}', values: 0.79+0x20}
      - {series: 'dhtd_collection_fill_ratio{job="used-once"}', values: 0 0.8 0+0x18}
    promql_expr_test:
      - expr: group by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdCollectionNearlyFull", job="used-once"}', value: 1}

  - name: DhtdCredentialsAtRisk
    interval: 1m
    input_series:
      - {series: 'dhtd_certificate_expiry_timestamp_seconds{instance="expired"}', values: 1+0x20}
      - {series: 'dhtd_certificate_expiry_timestamp_seconds{instance="13-days"}', values: 1123200+0x20}
      - {series: 'dhtd_certificate_expiry_timestamp_seconds{instance="15-days"}', values: 1296000+0x20}
      - {series: 'dhtd_credentials_refused{instance="bad-file"}', values: 1+0x20}
      - {series: 'dhtd_credentials_refused{instance="corrected"}', values: 0 1 0+0x18}
    promql_expr_test:
      - expr: group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdCredentialsAtRisk", instance="expired"}', value: 1}
          - {labels: '{alertname="DhtdCredentialsAtRisk", instance="13-days"}', value: 1}
          - {labels: '{alertname="DhtdCredentialsAtRisk", instance="bad-file"}', value: 1}

  - name: DhtdBackupOld and DhtdBackupShrunk
    interval: 5m
    input_series:
      - {series: 'dht_backup_timestamp_seconds{job="stopped"}', values: 0+0x330}
      - {series: 'dht_backup_timestamp_seconds{job="daily"}', values: 0+0x288 86400+0x42}
      - {series: 'dht_backup_shrunk{job="daily"}', values: 0+0x330}
      - {series: 'dht_backup_shrunk{job="flushed"}', values: 0+0x288 1+0x42}
      - {series: 'kube_cronjob_created{job="never-ran", cronjob="dht-backup"}', values: 0+0x330}
      - {series: 'kube_cronjob_created{job="cron", cronjob="dht-backup"}', values: 0+0x330}
      - {series: 'kube_cronjob_status_last_successful_time{job="cron", cronjob="dht-backup"}', values: 86400+0x330}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[2d]))
        eval_time: 27h
        exp_samples:
          - {labels: '{alertname="DhtdBackupOld", job="stopped"}', value: 1}
          - {labels: '{alertname="DhtdBackupOld", job="never-ran"}', value: 1}
          - {labels: '{alertname="DhtdBackupShrunk", job="flushed"}', value: 1}

  - name: DhtdClusterDown
    interval: 1m
    input_series:
      - {series: 'up{job="dhtd-dead", instance="a"}', values: 0+0x20}
      - {series: 'up{job="dhtd-dead", instance="b"}', values: 1 0+0x19}
      - {series: 'up{job="dhtd-deleted"}', values: 1 1 stale}
      - {series: 'up{job="dhtd-one-left", instance="a"}', values: 0+0x20}
      - {series: 'up{job="dhtd-one-left", instance="b"}', values: 1+0x20}
      - {series: 'up{job="dhtd-restarted"}', values: 1 0 1+0x18}
      - {series: 'up{job="web"}', values: 0+0x20}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing", severity="critical"}[2d]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DhtdClusterDown", job="dhtd-dead"}', value: 1}
          - {labels: '{alertname="DhtdClusterDown", job="dhtd-deleted"}', value: 1}

  - name: DhtdBackupMissing
    interval: 5m
    input_series:
      - {series: 'up{job="dhtd"}', values: 1+0x330}
      - {series: 'up{job="dhtd-new"}', values: _x100 1+0x230}
      - {series: 'kube_cronjob_created{cronjob="dht-backup"}', values: 0+0x330}
    promql_expr_test:
      - expr: group by (alertname, job) (max_over_time(ALERTS{alertstate="firing", severity="critical"}[2d]))
        eval_time: 27h
        exp_samples:
          - {labels: '{alertname="DhtdBackupMissing", job="dhtd"}', value: 1}

  - name: DhtdBackupMissing is not even pending after a backup by the timer
    interval: 5m
    input_series:
      - {series: 'up{job="dhtd"}', values: 1+0x2}
      - {series: 'dht_backup_timestamp_seconds{job="node", backup="cluster"}', values: _ 300 300}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []

  - name: DhtdBackupMissing is not even pending after a backup by the CronJob
    interval: 5m
    input_series:
      - {series: 'up{job="dhtd"}', values: 1+0x2}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="dht-backup"}', values: _ 300 300}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []
