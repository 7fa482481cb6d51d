# Alerts on the members' metrics. The job label names the cluster. Edit this file in the kv-operator chart, because
# charts/generate.sh copies it to the kv-cluster chart.
#
# A real etcd exports the same names as a member. So each rule keeps only the series of targets that also export
# kv_node_requests_in_flight. Members of every release export that metric, and the match needs no label that a scrape
# configuration would have to add. A metric filter can drop that metric, but not the series up, so a target whose
# container is named kv-node counts too.
#
# The kv-cluster chart appends a selector to each of the members' metric names, so those must not have one here.
- alert: KvMemberNoLeader
  expr: >-
    etcd_server_has_leader == 0
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has no leader."
    description: >-
      The member cannot serve writes or linearizable reads. Check that it can reach its peers and that the cluster has
      quorum.
- alert: KvMemberLeaderFlapping
  expr: >-
    max by (namespace, job) (
      increase(etcd_server_leader_changes_seen_total[15m])
      and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})) >= 4
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.job }} had {{ $value | humanize }} leader changes in 15 minutes."
    description: >-
      Each leader change pauses writes for about a second. Check disk latency, network latency and CPU usage.
- alert: KvMemberProposalsFailing
  expr: >-
    sum by (namespace, job) (
      increase(etcd_server_proposals_failed_total[15m])
      and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})) > 5
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "{{ $value | humanize }} Raft proposals failed in cluster {{ $labels.namespace }}/{{ $labels.job }} in 15 minutes."
    description: >-
      Writes failed because the cluster had no leader or no quorum. Check for leader changes and unhealthy members.
- alert: KvMemberLagging
  expr: >-
    max by (namespace, job) (
      etcd_server_proposals_committed_total
      and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"}))
    - on (namespace, job) group_right () etcd_server_proposals_applied_total > 5000
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} is {{ $value | humanize }} log entries behind."
    description: >-
      Serializable reads from this member are stale, and the cluster may not tolerate another member failing. Check the
      member's disk, CPU and network.
- alert: KvMemberLearnerStuck
  expr: >-
    etcd_server_is_learner == 1
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 45m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has been a learner for 45 minutes."
    description: >-
      Either the learner cannot catch up with the leader, or the operator is not promoting it. Check the logs of both
      the member and the operator.
- alert: KvMemberAlarm
  expr: >-
    max by (namespace, job, alarm_type) (
      etcd_debugging_server_alarms
      and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})) > 0
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.job }} has an active {{ $labels.alarm_type }} alarm."
    description: >-
      A NOSPACE alarm makes the cluster reject writes that add data, and a CORRUPT alarm all writes. Check the
      KvCluster's conditions to see whether the operator can clear the alarm.
- alert: KvMemberDataUnchecked
  expr: >-
    time() - max_over_time(kv_node_data_check_timestamp_seconds[2d]) > 2 * 86400
    and kv_node_data_check_timestamp_seconds and kv_node_data_check_timestamp_seconds offset 2d
  for: 1h
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has not passed its {{ $labels.check }} check for two days."
    description: >-
      Damage may go unnoticed. The peers check needs every member to answer, and the others need the member to run
      long enough. Check the member's log.
- alert: KvMemberRepaired
  expr: time() - (kv_node_repair_timestamp_seconds > 0) < 3600
  for: 1m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has replaced a damaged file."
    description: >-
      The member is sound again, but its disk or memory may be failing. The damaged file still takes up space.
- alert: KvMemberFileDamaged
  expr: kv_node_file_damaged == 1
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has a damaged {{ $labels.file }} file."
    description: >-
      The member still runs, but may not start again. Take a snapshot before you restart it.
- alert: KvMemberStoreNearQuota
  expr: >-
    max_over_time(etcd_mvcc_db_total_size_in_use_in_bytes[5m]) / (etcd_server_quota_backend_bytes > 0) > 0.8
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} is using {{ $value | humanizePercentage }} of its storage quota."
    description: >-
      When the database reaches the quota, writes are rejected. Free up space or increase spec.storage.quota.
      {{- $of := printf "{namespace=%q,job=%q,instance=%q,prefix!=%q}" $labels.namespace $labels.job $labels.instance "(hidden)" }}
      {{- $now := printf "(kv_node_prefix_bytes%s + kv_node_prefix_history_bytes%s)" $of $of }}
      {{- $then := printf "(kv_node_prefix_bytes%s offset 1h + kv_node_prefix_history_bytes%s offset 1h)" $of $of }}
      {{- range printf "topk(1, %s - %s or %s) > 0" $now $then $now | query }}
      The prefix {{ .Labels.prefix }} grew most in the last hour, by {{ .Value | humanize1024 }}B.{{ end }}
- alert: KvMemberStoreNearQuota
  expr: >-
    max_over_time(etcd_mvcc_db_total_size_in_use_in_bytes[5m]) / (etcd_server_quota_backend_bytes > 0) > 0.9
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 10m
  labels: { severity: critical }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} is using {{ $value | humanizePercentage }} of its storage quota."
    description: >-
      When the database reaches the quota, writes are rejected. Free up space or increase spec.storage.quota.
      {{- $of := printf "{namespace=%q,job=%q,instance=%q,prefix!=%q}" $labels.namespace $labels.job $labels.instance "(hidden)" }}
      {{- $now := printf "(kv_node_prefix_bytes%s + kv_node_prefix_history_bytes%s)" $of $of }}
      {{- $then := printf "(kv_node_prefix_bytes%s offset 1h + kv_node_prefix_history_bytes%s offset 1h)" $of $of }}
      {{- range printf "topk(1, %s - %s or %s) > 0" $now $then $now | query }}
      The prefix {{ .Labels.prefix }} grew most in the last hour, by {{ .Value | humanize1024 }}B.{{ end }}
- alert: KvMemberPrefixOverQuota
  expr: >-
    max by (namespace, job, prefix, mode) (
      kv_node_quota_bytes >= kv_node_quota_bytes_max or kv_node_quota_history_bytes >= kv_node_quota_history_bytes_max)
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "The prefix {{ $labels.prefix }} of {{ $labels.namespace }}/{{ $labels.job }} is above its quota."
    description: >-
      In the mode Enforce, it gets no new keys. Delete keys, compact, or raise its entry in spec.prefixQuotas.
- alert: KvMemberAuditGap
  expr: increase(kv_node_audit_dropped_total[15m]) > 0
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has dropped lines of its audit log."
    description: >-
      The output of the audit log fails, or is too slow. Requests are not affected.
- alert: KvMemberFragmented
  expr: >-
    etcd_mvcc_db_total_size_in_use_in_bytes / etcd_mvcc_db_total_size_in_bytes < 0.5
    and etcd_mvcc_db_total_size_in_bytes > 1024 ^ 3
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 1h
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} is using only {{ $value | humanizePercentage }} of its database file."
    description: >-
      Defragmentation would shrink the file. Check why the operator has not defragmented this member.
- alert: KvMemberSlowFsync
  expr: >-
    histogram_quantile(0.99,
      sum by (namespace, job, instance, le) (
        rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])
        and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"}))) > 0.5
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has a p99 WAL fsync latency of {{ $value | humanizeDuration }}."
    description: >-
      Slow fsyncs delay every write and can delay heartbeats. Move the member to a faster volume.
- alert: KvMemberSlowCommit
  expr: >-
    histogram_quantile(0.99,
      sum by (namespace, job, instance, le) (
        rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])
        and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"}))) > 0.25
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} has a p99 backend commit latency of {{ $value | humanizeDuration }}."
    description: >-
      Slow database commits delay applying log entries. Move the member to a faster volume.
- alert: KvMemberSlowPeer
  expr: >-
    histogram_quantile(0.99,
      sum by (namespace, job, To, le) (
        rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])
        and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"}))) > 0.15
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "The p99 round-trip time to member {{ $labels.To }} of {{ $labels.namespace }}/{{ $labels.job }} is {{ $value | humanizeDuration }}."
    description: >-
      Round trips longer than a tenth of the election timeout can cause unnecessary leader changes. Check the network
      between the members.
- alert: KvMemberManyFiles
  expr: >-
    os_fd_used / os_fd_limit > 0.8
    and on (namespace, job, instance) (kv_node_requests_in_flight or up{container="kv-node"})
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Member {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.job }} is using {{ $value | humanizePercentage }} of its file descriptor limit."
    description: >-
      At the limit, the member cannot accept new connections. Look for a client that leaks connections.
