# Alerts for lockd. Give each cluster a job of its own, with a name that begins with "lockd".
# Put the address of your copy of the documentation before each runbook_url.
groups:
  - name: lockd
    rules:
      - alert: LockdNodeDown
        expr: up{job=~"lockd.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot read the metrics of a node.
          runbook_url: docs/ALERTS.md#lockdnodedown
      - alert: LockdAllNodesDown
        # With service discovery, nodes that are down may vanish from the targets.
        expr: >-
          group by (job) (max_over_time(up{job=~"lockd.*"}[1h]))
          unless group by (job) (up{job=~"lockd.*"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no node, and no other alert can fire.
          runbook_url: docs/ALERTS.md#lockdallnodesdown
      - alert: LockdNodeRestarts
        # An upgrade, its rollback and a second attempt are three restarts.
        expr: changes(process_start_time_seconds{job=~"lockd.*"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: A node has restarted more than three times within an hour.
          runbook_url: docs/ALERTS.md#lockdnoderestarts
      - alert: LockdNewConnectionsFail
        expr: lockd_connection_obstacles > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: New connections would fail, so the next restart may cause an outage.
          runbook_url: docs/ALERTS.md#lockdnewconnectionsfail
      - alert: LockdTaskFails
        expr: lockd_task_failing{task!="memory"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node is serving, but has stopped doing one of its tasks.
          runbook_url: docs/ALERTS.md#lockdtaskfails
      - alert: LockdTwoClusters
        expr: lockd_other_cluster_callers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Two clusters may grant the same locks.
          runbook_url: docs/ALERTS.md#lockdtwoclusters
      - alert: LockdNoLeader
        # A node whose disk stands still cannot follow a new leader. LockdDiskStalled names that node.
        expr: >-
          max_over_time(lockd_has_leader[1m]) == 0
          unless (lockd_disk_stalled_seconds > 0 and on (job) lockd_is_leader == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A node knows no leader and serves no locks.
          runbook_url: docs/ALERTS.md#lockdnoleader
      - alert: LockdCommandsWait
        expr: max by (job) (lockd_failure_tolerance) < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No majority can acknowledge commands, so no lock is granted or released.
          runbook_url: docs/ALERTS.md#lockdcommandswait
      - alert: LockdNoFailureTolerance
        expr: min by (job) (lockd_failure_tolerance and (lockd_voters > 1 or lockd_members > 1)) < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster stops if one more node fails.
          runbook_url: docs/ALERTS.md#lockdnofailuretolerance
      - alert: LockdVotersMissing
        expr: max by (job) (lockd_missing_voters) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster has less redundancy than its members could provide.
          runbook_url: docs/ALERTS.md#lockdvotersmissing
      - alert: LockdMembersDiffer
        expr: >-
          count by (job) (group by (job, version) (lockd_build_info)) > 1
          or count by (job) (group by (job, timing_multiplier, cluster_keys) (lockd_config_info)) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The nodes differ in version, timing or cluster keys.
          runbook_url: docs/ALERTS.md#lockdmembersdiffer
      - alert: LockdUpgradeUnfinished
        # A node that stays down may still have the old build.
        expr: >-
          min by (job) (lockd_max_level) > max by (job) (lockd_level)
          unless on (job) max_over_time(up{job=~"lockd.*"}[10m]) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: All nodes are upgraded, but the cluster still refuses the new features.
          runbook_url: docs/ALERTS.md#lockdupgradeunfinished
      - alert: LockdClockWrong
        # A scrape may take 10 s.
        expr: abs(lockd_clock_timestamp_seconds - timestamp(lockd_clock_timestamp_seconds)) > 15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock of a node differs from that of Prometheus.
          runbook_url: docs/ALERTS.md#lockdclockwrong
      - alert: LockdTablesDiffer
        expr: max by (job) (lockd_tables_differ) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The lock tables of the nodes differ, and no locks are granted.
          runbook_url: docs/ALERTS.md#lockdtablesdiffer
      - alert: LockdFrequentElections
        expr: max by (job) (increase(lockd_elections_total[15m])) > 8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader keeps changing.
          runbook_url: docs/ALERTS.md#lockdfrequentelections
      - alert: LockdMemberLags
        expr: max by (job, member) (lockd_replication_lag_entries) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A member is far behind the leader.
          runbook_url: docs/ALERTS.md#lockdmemberlags
      - alert: LockdSlowDisk
        # The histogram shows rare slow writes, but is empty in an idle cluster.
        expr: >-
          avg_over_time(lockd_disk_fsync_seconds[5m]) >= 0.1
          or histogram_quantile(0.99, rate(lockd_fsync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Writes to the log are slow.
          description: An fsync on {{ $labels.instance }} takes {{ $value | humanizeDuration }}.
          runbook_url: docs/ALERTS.md#lockdslowdisk
      - alert: LockdDiskStalled
        expr: lockd_disk_stalled_seconds > 30
        labels: {severity: warning}
        annotations:
          summary: The disk of a node has stalled.
          description: A write on {{ $labels.instance }} has waited for {{ $value | humanizeDuration }}.
          runbook_url: docs/ALERTS.md#lockddiskstalled
      - alert: LockdLongRoundTrip
        expr: avg_over_time(lockd_peer_round_trip_seconds[5m]) >= 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The round trip between two nodes is long.
          description: >-
            A round trip from {{ $labels.instance }} to {{ $labels.member }} takes {{ $value | humanizeDuration }}.
          runbook_url: docs/ALERTS.md#lockdlongroundtrip
      - alert: LockdDiskFull
        expr: lockd_disk_free_bytes / lockd_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Less than a tenth of the disk is free.
          runbook_url: docs/ALERTS.md#lockddiskfull
      - alert: LockdMemoryShort
        expr: lockd_memory_short == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The cluster refuses new locks because a node has too little memory.
          runbook_url: docs/ALERTS.md#lockdmemoryshort
      - alert: LockdSnapshotsFail
        expr: lockd_snapshot_lag_entries > 1e6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A node takes no snapshots, and its log grows.
          runbook_url: docs/ALERTS.md#lockdsnapshotsfail
      - alert: LockdCertificateExpires
        expr: lockd_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The certificate of the client port expires within two weeks.
          runbook_url: docs/ALERTS.md#lockdcertificateexpires
      - alert: LockdTokenExpires
        expr: min by (job) (lockd_token_expiry_timestamp_seconds) - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: An API token that is in use expires within a week.
          runbook_url: docs/ALERTS.md#lockdtokenexpires
      - alert: LockdRequestsFail
        expr: sum by (job, code) (rate(lockd_refusals_total{code=~"overloaded|internal"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Requests are refused because of a cluster fault or limit.
          runbook_url: docs/ALERTS.md#lockdrequestsfail
      - alert: LockdHoldsExpire
        expr: max by (job) (rate(lockd_expiries_total[5m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Holders keep losing their locks.
          runbook_url: docs/ALERTS.md#lockdholdsexpire
      - alert: LockdLongWait
        expr: max by (job) (lockd_table_oldest_request_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A request has waited for more than an hour.
          runbook_url: docs/ALERTS.md#lockdlongwait
      - alert: LockdBackupOld
        # A time in the future comes from a wrong clock, and would hide the backup's age.
        expr: >-
          time() - max by (job) (lockd_backup_timestamp_seconds) > 2 * 86400
          or max by (job) (lockd_backup_timestamp_seconds) - time() > 300
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The last backup is older than two days, or there is none.
          runbook_url: docs/ALERTS.md#lockdbackupold
      - alert: LockdFrozen
        expr: max by (job) (lockd_frozen) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The cluster is restored and not yet thawed, so it grants no locks.
          runbook_url: docs/ALERTS.md#lockdfrozen
      # These two ignore a node without a leader, which misses the successes.
      # Each resource gets its own alert.
      - alert: LockdJobOverdue
        expr: >-
          max by (job, group, since)
          (lockd_resource_problems{problem="overdue"} and on (job, instance) lockd_has_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A job has had no success for longer than expected.
          runbook_url: docs/ALERTS.md#lockdjoboverdue
      - alert: LockdResourceFailing
        expr: >-
          max by (job, group, since)
          (lockd_resource_problems{problem="failing"} and on (job, instance) lockd_has_leader == 1) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Three or more jobs in a row have failed on a resource.
          runbook_url: docs/ALERTS.md#lockdresourcefailing
