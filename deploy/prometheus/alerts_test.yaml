# promtool test rules alerts_test.yaml
# Each test has one value a minute, and lists all alerts that fired within 90 minutes.
rule_files: [alerts.yaml]
tests:
  - name: Load, a rolling restart with its elections, a crashed client and cancelled streams
    interval: 1m
    input_series:
      - {series: 'up{job="lockd",instance="n1"}', values: '1x10 0 1x80'}
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x10 0 1 0 1 0 1x80'}
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '1x10 0 0 0 1x80'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '3x95'}
      - {series: 'lockd_tables_differ{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_elections_total{job="lockd",instance="n1"}', values: '0x10 1 2 3 4x80'}
      - {series: 'lockd_replication_lag_entries{job="lockd",instance="n1",member="n2"}', values: '2x10 50000 2x80'}
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="0.05"}', values: '0+999x95'}
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="0.5"}', values: '0+1000x95'}
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="+Inf"}', values: '0+1000x95'}
      - {series: 'lockd_disk_free_bytes{job="lockd",instance="n1"}', values: '300x95'}
      - {series: 'lockd_disk_size_bytes{job="lockd",instance="n1"}', values: '1000x95'}
      - {series: 'lockd_memory_short{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_snapshot_lag_entries{job="lockd",instance="n1"}', values: '32000x95'}
      - {series: 'lockd_certificate_expiry_timestamp_seconds{job="lockd",instance="n1"}', values: '7776000x95'}
      - {series: 'lockd_token_expiry_timestamp_seconds{job="lockd",instance="n1"}', values: '691200x95'}
      - {series: 'lockd_refusals_total{job="lockd",instance="n1",code="occupied"}', values: '0+900x95'}
      - {series: 'lockd_refusals_total{job="lockd",instance="n1",code="no_leader"}', values: '0x10 40 80 120x80'}
      - {series: 'lockd_refusals_total{job="lockd",instance="n1",code="overloaded"}', values: '0x10 7x80'}
      - {series: 'lockd_http_requests_total{job="lockd",instance="n1",route="GET /v1/stream",status="none"}', values: '0+100x95'}
      - {series: 'lockd_http_event_streams_dropped_total{job="lockd",instance="n1"}', values: '0+1x95'}
      - {series: 'lockd_expiries_total{job="lockd",instance="n1"}', values: '0x20 500x70'}
      - {series: 'lockd_table_oldest_request_seconds{job="lockd",instance="n1"}', values: '0+60x30 0+60x30 0x30'}
      - {series: 'lockd_backup_timestamp_seconds{job="lockd",instance="n1"}', values: '-86400x95'}
      - {series: 'lockd_frozen{job="lockd",instance="n1"}', values: '0x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: A stall of 25 s, one slow fsync and one slow round trip
    interval: 1m
    input_series:
      - {series: 'lockd_disk_stalled_seconds{job="lockd",instance="n1"}', values: '0x10 25 0x80'}
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '1x10 -2 1x80'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '3x95'}
      - {series: 'lockd_disk_fsync_seconds{job="lockd",instance="n1"}', values: '0.05x11 12 0.05x80'}
      - {series: 'lockd_peer_round_trip_seconds{job="lockd",instance="n1",member="n2"}', values: '0.05x11 1 0.05x80'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: A cluster of one
    interval: 1m
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: Prometheus cannot read the metrics of a node
    interval: 1m
    input_series:
      - {series: 'up{job="lockd",instance="n1"}', values: '1x5 0x90'}
      - {series: 'up{job="lockd",instance="n2"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdNodeDown"}', value: 1}]
  - name: Prometheus reaches no node
    interval: 1m
    input_series:
      - {series: 'up{job="lockd",instance="n1"}', values: '1x5 0x90'}
      - {series: 'up{job="lockd",instance="n2"}', values: '1x5 0x90'}
      - {series: 'up{job="lockd-test",instance="n3"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdAllNodesDown"}', value: 1}
          - {labels: '{alertname="LockdNodeDown"}', value: 1}
  - name: All targets have vanished
    interval: 1m
    input_series:
      - {series: 'up{job="lockd",instance="n1"}', values: '1x5 stale'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdAllNodesDown"}', value: 1}]
  - name: New connections would fail
    interval: 1m
    input_series:
      - {series: 'lockd_connection_obstacles{job="lockd",instance="n1"}', values: '0x5 2x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdNewConnectionsFail"}', value: 1}]
  - name: The audit log is not written
    interval: 1m
    input_series:
      - {series: 'lockd_task_failing{job="lockd",instance="n1",task="audit_log"}', values: '0x5 1x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdTaskFails"}', value: 1}]
  - name: A node keeps closing connections that are in use
    interval: 1m
    input_series:
      - {series: 'lockd_task_failing{job="lockd",instance="n1",task="connections"}', values: '0x5 1x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdTaskFails"}', value: 1}]
  - name: A reinstalled machine has created a second cluster
    interval: 1m
    input_series:
      - {series: 'lockd_other_cluster_callers{job="lockd",instance="n1"}', values: '0x5 1x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdTwoClusters"}', value: 1}]
  - name: A node knows no leader and serves no locks
    interval: 1m
    input_series:
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x5 0x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdNoLeader"}', value: 1}]
  - name: The cluster stops if one more node fails
    interval: 1m
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '1x5 0x90'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '3x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdNoFailureTolerance"}', value: 1}]
  - name: A cluster of one with the right time
    interval: 1m
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_members{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_missing_voters{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_clock_timestamp_seconds{job="lockd",instance="n1"}', values: '1+60x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: Two members of which one votes
    interval: 1m
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '0x95'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_members{job="lockd",instance="n1"}', values: '2x95'}
      - {series: 'lockd_missing_voters{job="lockd",instance="n1"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdNoFailureTolerance"}', value: 1}
          - {labels: '{alertname="LockdVotersMissing"}', value: 1}
  - name: Five voters of which one is down
    interval: 1m
    input_series:
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_members{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_missing_voters{job="lockd",instance="n1"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdVotersMissing"}', value: 1}
  - name: An upgrade has stopped half way
    interval: 1m
    input_series:
      - {series: 'lockd_build_info{job="lockd",instance="n1",version="1"}', values: '1x95'}
      - {series: 'lockd_build_info{job="lockd",instance="n2",version="2"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdMembersDiffer"}', value: 1}
  - name: One node has missed a round of the key rotation
    interval: 1m
    input_series:
      - {series: 'lockd_config_info{job="lockd",instance="n1",cluster_keys="a"}', values: '1x95'}
      - {series: 'lockd_config_info{job="lockd",instance="n2",cluster_keys="a,b"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdMembersDiffer"}', value: 1}
  - name: A clock is a minute behind
    interval: 1m
    input_series:
      - {series: 'lockd_clock_timestamp_seconds{job="lockd",instance="n1"}', values: '-60+60x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdClockWrong"}', value: 1}
  - name: The last backup has a time in the future
    interval: 1m
    input_series:
      - {series: 'lockd_backup_timestamp_seconds{job="lockd",instance="n1"}', values: '86400x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdBackupOld"}', value: 1}
  - name: The lock tables of the nodes differ, and no locks are granted
    interval: 1m
    input_series:
      - {series: 'lockd_tables_differ{job="lockd",instance="n1"}', values: '0x5 1x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdTablesDiffer"}', value: 1}]
  - name: The leader keeps changing
    interval: 1m
    input_series:
      - {series: 'lockd_elections_total{job="lockd",instance="n1"}', values: '0+1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdFrequentElections"}', value: 1}]
  - name: A member is far behind the leader
    interval: 1m
    input_series:
      - {series: 'lockd_replication_lag_entries{job="lockd",instance="n1",member="n2"}', values: '0+500x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdMemberLags"}', value: 1}]
  - name: Writes to the log are slow
    interval: 1m
    input_series:
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="0.05"}', values: '0+50x95'}
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="0.5"}', values: '0+100x95'}
      - {series: 'lockd_fsync_seconds_bucket{job="lockd",instance="n1",le="+Inf"}', values: '0+100x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdSlowDisk"}', value: 1}]
  - name: A slow disk in an idle cluster
    interval: 1m
    input_series:
      - {series: 'lockd_disk_fsync_seconds{job="lockd",instance="n1"}', values: '0.5x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdSlowDisk"}', value: 1}]
    alert_rule_test:
      - alertname: LockdSlowDisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: n1}
            exp_annotations:
              summary: Writes to the log are slow.
              description: An fsync on n1 takes 500ms.
              runbook_url: docs/ALERTS.md#lockdslowdisk
  - name: The disk of one node stands still, and another node leads
    interval: 1m
    input_series:
      - {series: 'lockd_disk_stalled_seconds{job="lockd",instance="n1"}', values: '0x5 20 80 140 200 0x80'}
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x5 0x3 1x80'}
      - {series: 'lockd_is_leader{job="lockd",instance="n2"}', values: '0x5 1x90'}
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n2"}', values: '1x5 0x3 1x80'}
      - {series: 'lockd_voters{job="lockd",instance="n2"}', values: '3x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdDiskStalled"}', value: 1}]
    alert_rule_test:
      - alertname: LockdDiskStalled
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: n1}
            exp_annotations:
              summary: The disk of a node has stalled.
              description: A write on n1 has waited for 1m 20s.
              runbook_url: docs/ALERTS.md#lockddiskstalled
  - name: All disks stand still under a leader
    interval: 1m
    input_series:
      - {series: 'lockd_disk_stalled_seconds{job="lockd",instance="n1"}', values: '0x5 20 80 140 200 0x80'}
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_is_leader{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_failure_tolerance{job="lockd",instance="n1"}', values: '1x5 -2x3 1x80'}
      - {series: 'lockd_voters{job="lockd",instance="n1"}', values: '3x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdDiskStalled"}', value: 1}
          - {labels: '{alertname="LockdCommandsWait"}', value: 1}
  - name: All disks stand still, and no node leads
    interval: 1m
    input_series:
      - {series: 'lockd_disk_stalled_seconds{job="lockd",instance="n1"}', values: '0x5 20 80 140 200 0x80'}
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x5 0x3 1x80'}
      - {series: 'lockd_is_leader{job="lockd",instance="n1"}', values: '1x5 0x3 1x80'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdDiskStalled"}', value: 1}
          - {labels: '{alertname="LockdNoLeader"}', value: 1}
  - name: The round trip between two nodes is long
    interval: 1m
    input_series:
      - {series: 'lockd_peer_round_trip_seconds{job="lockd",instance="n1",member="n2"}', values: '0.25x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdLongRoundTrip"}', value: 1}]
    alert_rule_test:
      - alertname: LockdLongRoundTrip
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: lockd, instance: n1, member: n2}
            exp_annotations:
              summary: The round trip between two nodes is long.
              description: A round trip from n1 to n2 takes 250ms.
              runbook_url: docs/ALERTS.md#lockdlongroundtrip
  - name: Less than a tenth of the disk is free
    interval: 1m
    input_series:
      - {series: 'lockd_disk_free_bytes{job="lockd",instance="n1"}', values: '100-1x95'}
      - {series: 'lockd_disk_size_bytes{job="lockd",instance="n1"}', values: '1000x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdDiskFull"}', value: 1}]
  - name: The cluster refuses new locks because a node has too little memory
    interval: 1m
    input_series:
      - {series: 'lockd_memory_short{job="lockd",instance="n1"}', values: '0x5 1x90'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdMemoryShort"}', value: 1}]
  - name: A node takes no snapshots, and its log grows
    interval: 1m
    input_series:
      - {series: 'lockd_snapshot_lag_entries{job="lockd",instance="n1"}', values: '0+50000x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdSnapshotsFail"}', value: 1}]
  - name: The certificate of the client port expires within two weeks
    interval: 1m
    input_series:
      - {series: 'lockd_certificate_expiry_timestamp_seconds{job="lockd",instance="n1"}', values: '864000x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdCertificateExpires"}', value: 1}]
  - name: An API token that is in use expires within a week
    interval: 1m
    input_series:
      - {series: 'lockd_token_expiry_timestamp_seconds{job="lockd",instance="n1"}', values: '600000x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdTokenExpires"}', value: 1}]
  - name: Requests are refused because of a cluster fault or limit
    interval: 1m
    input_series:
      - {series: 'lockd_refusals_total{job="lockd",instance="n1",code="overloaded"}', values: '0+5x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdRequestsFail"}', value: 1}]
  - name: Holders keep losing their locks
    interval: 1m
    input_series:
      - {series: 'lockd_expiries_total{job="lockd",instance="n1"}', values: '0+1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdHoldsExpire"}', value: 1}]
  - name: A request has waited for more than an hour
    interval: 1m
    input_series:
      - {series: 'lockd_table_oldest_request_seconds{job="lockd",instance="n1"}', values: '0+60x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdLongWait"}', value: 1}]
  - name: The last backup is older than two days, or there is none
    interval: 1m
    input_series:
      - {series: 'lockd_backup_timestamp_seconds{job="lockd",instance="n1"}', values: '-200000x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdBackupOld"}', value: 1}]
  - name: The cluster is restored and not yet thawed
    interval: 1m
    input_series:
      - {series: 'lockd_frozen{job="lockd",instance="n1"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdFrozen"}', value: 1}]
  - name: A job is overdue and a device keeps failing. Others recover soon, or look bad only to a node that is cut off
    interval: 1m
    input_series:
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n1",group="jobs",problem="overdue"}', values: '0x10 1x85'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n1",group="lab",problem="failing"}', values: '0x10 2x85'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n1",group="ci",problem="overdue"}', values: '0x10 1x3 0x80'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n1",group="ci",problem="failing"}', values: '0x10 1x10 0x75'}
      - {series: 'lockd_has_leader{job="lockd",instance="n2"}', values: '0x95'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n2",group="ci",problem="overdue"}', values: '1x95'}
      - {series: 'lockd_resource_problems{job="lockd",instance="n2",group="ci",problem="failing"}', values: '1x95'}
    promql_expr_test:
      - expr: group by (alertname, group) (count_over_time(ALERTS{alertstate="firing",group!=""}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdJobOverdue",group="jobs"}', value: 1}
          - {labels: '{alertname="LockdResourceFailing",group="lab"}', value: 1}
  - name: A node crashes every minute, and misses some scrapes
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="lockd",instance="n1"}', values: '1x10 2 stale 4 5 stale 7 8x80'}
      - {series: 'up{job="lockd",instance="n1"}', values: '1x10 1 0 1 1 0 1x80'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="LockdNodeRestarts"}', value: 1}
  - name: A node crashes every quarter of an hour
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="lockd",instance="n1"}', values: '1x14 2x14 3x14 4x14 5x14 6x14'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdNodeRestarts"}', value: 1}
  - name: Three rolling restarts in a row
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="lockd",instance="n1"}', values: '1x1 stale 2x3 3x3 4x85'}
      - {series: 'process_start_time_seconds{job="lockd",instance="n2"}', values: '1x2 stale 2x3 3x3 4x85'}
      - {series: 'process_start_time_seconds{job="lockd",instance="n3"}', values: '1x3 stale 2x3 3x3 4x85'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: An upgrade is never finished, and a node restarts meanwhile
    interval: 1m
    input_series:
      - {series: 'lockd_level{job="lockd",instance="n1"}', values: '4x95'}
      - {series: 'lockd_max_level{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_level{job="lockd",instance="n2"}', values: '4x40 stale 1 4x50'}
      - {series: 'lockd_max_level{job="lockd",instance="n2"}', values: '5x40 stale 5x51'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdUpgradeUnfinished"}', value: 1}
  - name: An upgrade takes 40 minutes, and is finished 40 minutes later
    interval: 1m
    input_series:
      - {series: 'lockd_level{job="lockd",instance="n1"}', values: '4x80 5x15'}
      - {series: 'lockd_max_level{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_level{job="lockd",instance="n2"}', values: '4x80 5x15'}
      - {series: 'lockd_max_level{job="lockd",instance="n2"}', values: '4x39 5x55'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: An upgrade waits for a node that is down
    interval: 1m
    input_series:
      - {series: 'lockd_level{job="lockd",instance="n1"}', values: '4x95'}
      - {series: 'lockd_max_level{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'up{job="lockd",instance="n1"}', values: '1x95'}
      - {series: 'up{job="lockd",instance="n2"}', values: '0x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="LockdNodeDown"}', value: 1}]
  - name: The upgrade is finished, but one node has not applied that
    interval: 1m
    input_series:
      - {series: 'lockd_level{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_max_level{job="lockd",instance="n1"}', values: '5x95'}
      - {series: 'lockd_level{job="lockd",instance="n2"}', values: '4x95'}
      - {series: 'lockd_max_level{job="lockd",instance="n2"}', values: '5x95'}
    promql_expr_test:
      - expr: group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 90m
        exp_samples: []
  - name: One resource stays overdue, and a second recovers just as a third follows
    interval: 1m
    input_series:
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x95'}
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="overdue",since=""}'
        values: '0x95'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="overdue",since="a"}'
        values: '1x95'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="overdue",since="b"}'
        values: '1x39 stale'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="overdue",since="c"}'
        values: '_x40 1x55'
    promql_expr_test:
      - expr: group by (alertname, since) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdJobOverdue",since="a"}', value: 1}
          - {labels: '{alertname="LockdJobOverdue",since="c"}', value: 1}
  - name: One resource stays failing, and a second recovers just as a third follows
    interval: 1m
    input_series:
      - {series: 'lockd_has_leader{job="lockd",instance="n1"}', values: '1x95'}
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="failing",since=""}'
        values: '0x95'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="failing",since="a"}'
        values: '1x95'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="failing",since="b"}'
        values: '1x39 stale'
      - series: 'lockd_resource_problems{job="lockd",instance="n1",group="g",problem="failing",since="c"}'
        values: '_x40 1x55'
    promql_expr_test:
      - expr: group by (alertname, since) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="LockdResourceFailing",since="a"}', value: 1}
          - {labels: '{alertname="LockdResourceFailing",since="c"}', value: 1}
