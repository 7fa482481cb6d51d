# Unit tests for promtool. Each case pairs a faulty series with a healthy one, and checks that the alert does not fire
# early. AlertTests checks the annotations separately.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - { series: 'kvcluster_unavailable{namespace="data",kvcluster="bad",reason="QuorumLost"}', values: '1x60' }
  - { series: 'kvcluster_unavailable{namespace="data",kvcluster="new",reason="Forming"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 1m
    alertname: KvClusterNoQuorum
  - eval_time: 2m
    alertname: KvClusterNoQuorum
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kvcluster_members{namespace="data",kvcluster="bad"}', values: '3x60' }
  - { series: 'kvcluster_members_healthy{namespace="data",kvcluster="bad"}', values: '2x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="good"}', values: '3x60' }
  - { series: 'kvcluster_members_healthy{namespace="data",kvcluster="good"}', values: '3x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="asleep"}', values: '3x60' }
  - { series: 'kvcluster_members_healthy{namespace="data",kvcluster="asleep"}', values: '0x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="asleep",type="Hibernated"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvClusterMemberDown
  - eval_time: 10m
    alertname: KvClusterMemberDown
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_ready{namespace="data",kvcluster="bad"}', values: '0x60' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="paused"}', values: '0x60' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="asleep"}', values: '0x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="asleep",type="Hibernated"}', values: '1x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="paused",type="Paused"}', values: '1x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="bad",type="Paused"}', values: '0x60' }
  alert_rule_test:
  - eval_time: 29m
    alertname: KvClusterNotReady
  - eval_time: 30m
    alertname: KvClusterNotReady
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="bad",reason="PodUnschedulable"}', values: '1x60' }
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="stalled",reason="RolloutStalled"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvClusterDegraded
  - eval_time: 10m
    alertname: KvClusterDegraded
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, reason: PodUnschedulable, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="bad",reason="DataLost"}', values: '1x60' }
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="good",reason="MemberDown"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvClusterDataLost
  - eval_time: 1m
    alertname: KvClusterDataLost
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="bad",reason="Corrupt"}', values: '1x60' }
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="good",reason="MemberDown"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvClusterCorrupt
  - eval_time: 1m
    alertname: KvClusterCorrupt
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="bad",reason="StoreFull"}', values: '1x60' }
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="good",reason="MemberDown"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvClusterStoreFull
  - eval_time: 1m
    alertname: KvClusterStoreFull
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="bad",reason="RolloutStalled"}', values: '1x60' }
  - { series: 'kvcluster_degraded{namespace="data",kvcluster="good",reason="MemberDown"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvClusterRolloutStalled
  - eval_time: 1m
    alertname: KvClusterRolloutStalled
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_condition{namespace="data",kvcluster="bad",type="SpecValid"}', values: '0x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="good",type="SpecValid"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 4m
    alertname: KvClusterSpecInvalid
  - eval_time: 5m
    alertname: KvClusterSpecInvalid
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_problem{namespace="data",kvcluster="bad",reason="UserRefused"}', values: '1x60' }
  - { series: 'kvcluster_problem{namespace="data",kvcluster="good",reason="MemberDown"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 29m
    alertname: KvClusterNeedsAttention
  - eval_time: 30m
    alertname: KvClusterNeedsAttention
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, reason: UserRefused, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_condition{namespace="data",kvcluster="bad",type="Paused"}', values: '1x1500' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="good",type="Paused"}', values: '0x1500' }
  alert_rule_test:
  - eval_time: 23h
    alertname: KvClusterPausedTooLong
  - eval_time: 24h
    alertname: KvClusterPausedTooLong
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: info }
- interval: 1m
  input_series:
  - { series: 'kvcluster_members{namespace="data",kvcluster="bad"}', values: '3x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="bad"}', values: '1x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="single"}', values: '1x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="single"}', values: '1x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="good"}', values: '3x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="good"}', values: '3x60' }
  alert_rule_test:
  - eval_time: 29m
    alertname: KvClusterMembersOnOneNode
  - eval_time: 30m
    alertname: KvClusterMembersOnOneNode
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_zones{namespace="data",kvcluster="bad"}', values: '1x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="bad"}', values: '3x60' }
  - { series: 'kvcluster_zones{namespace="data",kvcluster="single"}', values: '1x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="single"}', values: '1x60' }
  - { series: 'kvcluster_zones{namespace="data",kvcluster="good"}', values: '3x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="good"}', values: '3x60' }
  alert_rule_test:
  - eval_time: 29m
    alertname: KvClusterMembersInOneZone
  - eval_time: 30m
    alertname: KvClusterMembersInOneZone
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_quorum_at_risk{namespace="data",kvcluster="bad",reason="SharedNode"}', values: '1x60' }
  - { series: 'kvcluster_quorum_at_risk{namespace="data",kvcluster="single",reason="TooFewMembers"}', values: '1x60' }
  - { series: 'kvcluster_quorum_at_risk{namespace="data",kvcluster="local",reason="SingleZone"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 29m
    alertname: KvClusterQuorumInOnePlace
  - eval_time: 30m
    alertname: KvClusterQuorumInOnePlace
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, reason: SharedNode, severity: warning }
# A single-zone installation.
- interval: 1m
  input_series:
  - { series: 'kvcluster_zones{namespace="data",kvcluster="good"}', values: '1x60' }
  - { series: 'kvcluster_nodes{namespace="data",kvcluster="good"}', values: '3x60' }
  alert_rule_test:
  - eval_time: 1h
    alertname: KvClusterMembersInOneZone
- interval: 1m
  input_series:
  - { series: 'kube_poddisruptionbudget_status_pod_disruptions_allowed{namespace="data",poddisruptionbudget="bad"}', values: '0x90' }
  - { series: 'kube_poddisruptionbudget_status_pod_disruptions_allowed{namespace="data",poddisruptionbudget="good"}', values: '1x90' }
  - { series: 'kube_poddisruptionbudget_status_pod_disruptions_allowed{namespace="data",poddisruptionbudget="sick"}', values: '0x90' }
  - { series: 'kube_poddisruptionbudget_status_pod_disruptions_allowed{namespace="data",poddisruptionbudget="other"}', values: '0x90' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="bad"}', values: '1x90' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="good"}', values: '1x90' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="sick"}', values: '0x90' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="bad"}', values: '2x90' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="good"}', values: '3x90' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="sick"}', values: '3x90' }
  alert_rule_test:
  - eval_time: 59m
    alertname: KvClusterBlocksDrain
  - eval_time: 1h
    alertname: KvClusterBlocksDrain
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, poddisruptionbudget: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_certificates_expire_timestamp_seconds{namespace="data",kvcluster="bad"}', values: '259200x60' }
  - { series: 'kvcluster_certificates_expire_timestamp_seconds{namespace="data",kvcluster="good"}', values: '5184000x60' }
  alert_rule_test:
  - eval_time: 14m
    alertname: KvClusterCertificateExpiring
  - eval_time: 15m
    alertname: KvClusterCertificateExpiring
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_certificates_expire_timestamp_seconds{namespace="data",kvcluster="bad"}', values: '43200x60' }
  alert_rule_test:
  - eval_time: 14m
    alertname: KvClusterCertificateExpiring
  - eval_time: 15m
    alertname: KvClusterCertificateExpiring
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
    - exp_labels: { namespace: data, kvcluster: bad, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kubelet_volume_stats_available_bytes{namespace="data",persistentvolumeclaim="data-bad-0"}', values: '5x60' }
  - { series: 'kubelet_volume_stats_capacity_bytes{namespace="data",persistentvolumeclaim="data-bad-0"}', values: '100x60' }
  - { series: 'kubelet_volume_stats_available_bytes{namespace="data",persistentvolumeclaim="data-good-1"}', values: '50x60' }
  - { series: 'kubelet_volume_stats_capacity_bytes{namespace="data",persistentvolumeclaim="data-good-1"}', values: '100x60' }
  - { series: 'kubelet_volume_stats_available_bytes{namespace="data",persistentvolumeclaim="data-other-0"}', values: '5x60' }
  - { series: 'kubelet_volume_stats_capacity_bytes{namespace="data",persistentvolumeclaim="data-other-0"}', values: '100x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="bad"}', values: '3x60' }
  - { series: 'kvcluster_members{namespace="data",kvcluster="good"}', values: '3x60' }
  alert_rule_test:
  - eval_time: 4m
    alertname: KvClusterVolumeNearFull
  - eval_time: 5m
    alertname: KvClusterVolumeNearFull
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, persistentvolumeclaim: data-bad-0, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'etcd_server_has_leader{namespace="data",job="demo",instance="demo-0"}', values: '0x60' }
  - { series: 'etcd_server_has_leader{namespace="data",job="demo",instance="demo-1"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvMemberNoLeader
  - eval_time: 1m
    alertname: KvMemberNoLeader
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="calm",instance="calm-0"}', values: '0x90' }
  - { series: 'etcd_server_leader_changes_seen_total{namespace="data",job="demo",instance="demo-0"}', values: '1+1x60' }
  - { series: 'etcd_server_leader_changes_seen_total{namespace="data",job="calm",instance="calm-0"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 2m
    alertname: KvMemberLeaderFlapping
  - eval_time: 20m
    alertname: KvMemberLeaderFlapping
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="calm",instance="calm-0"}', values: '0x90' }
  - { series: 'etcd_server_proposals_failed_total{namespace="data",job="demo",instance="demo-0"}', values: '0+1x60' }
  - { series: 'etcd_server_proposals_failed_total{namespace="data",job="calm",instance="calm-0"}', values: '7x60' }
  alert_rule_test:
  - eval_time: 3m
    alertname: KvMemberProposalsFailing
  - eval_time: 20m
    alertname: KvMemberProposalsFailing
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'etcd_server_proposals_committed_total{namespace="data",job="demo",instance="demo-0"}', values: '90000x60' }
  - { series: 'etcd_server_proposals_committed_total{namespace="data",job="demo",instance="demo-1"}', values: '80000x60' }
  - { series: 'etcd_server_proposals_applied_total{namespace="data",job="demo",instance="demo-0"}', values: '90000x60' }
  - { series: 'etcd_server_proposals_applied_total{namespace="data",job="demo",instance="demo-1"}', values: '80000x60' }
  alert_rule_test:
  - eval_time: 4m
    alertname: KvMemberLagging
  - eval_time: 5m
    alertname: KvMemberLagging
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-1, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-3"}', values: '0x90' }
  - { series: 'etcd_server_is_learner{namespace="data",job="demo",instance="demo-0"}', values: '0x60' }
  - { series: 'etcd_server_is_learner{namespace="data",job="demo",instance="demo-3"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 44m
    alertname: KvMemberLearnerStuck
  - eval_time: 45m
    alertname: KvMemberLearnerStuck
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-3, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'etcd_debugging_server_alarms{namespace="data",job="demo",instance="demo-0",alarm_type="NOSPACE",server_id="a"}', values: '1x60' }
  - { series: 'etcd_debugging_server_alarms{namespace="data",job="demo",instance="demo-0",alarm_type="CORRUPT",server_id="a"}', values: '0x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvMemberAlarm
  - eval_time: 1m
    alertname: KvMemberAlarm
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, alarm_type: NOSPACE, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-2"}', values: '0x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-0"}', values: '85x90' }
  - { series: 'etcd_server_quota_backend_bytes{namespace="data",job="demo",instance="demo-0"}', values: '100x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-1"}', values: '50x90' }
  - { series: 'etcd_mvcc_db_total_size_in_bytes{namespace="data",job="demo",instance="demo-1"}', values: '95x90' }
  - { series: 'etcd_server_quota_backend_bytes{namespace="data",job="demo",instance="demo-1"}', values: '100x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-2"}', values: '95x90' }
  - { series: 'etcd_server_quota_backend_bytes{namespace="data",job="demo",instance="demo-2"}', values: '0x90' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvMemberStoreNearQuota
  - eval_time: 10m
    alertname: KvMemberStoreNearQuota
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-0"}', values: '95x90' }
  - { series: 'etcd_server_quota_backend_bytes{namespace="data",job="demo",instance="demo-0"}', values: '100x90' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvMemberStoreNearQuota
  - eval_time: 10m
    alertname: KvMemberStoreNearQuota
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: critical }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-2"}', values: '0x90' }
  - { series: 'etcd_mvcc_db_total_size_in_bytes{namespace="data",job="demo",instance="demo-0"}', values: '2147483648x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-0"}', values: '1000000x90' }
  - { series: 'etcd_mvcc_db_total_size_in_bytes{namespace="data",job="demo",instance="demo-1"}', values: '2147483648x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-1"}', values: '2000000000x90' }
  - { series: 'etcd_mvcc_db_total_size_in_bytes{namespace="data",job="demo",instance="demo-2"}', values: '1000x90' }
  - { series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="data",job="demo",instance="demo-2"}', values: '1x90' }
  alert_rule_test:
  - eval_time: 59m
    alertname: KvMemberFragmented
  - eval_time: 60m
    alertname: KvMemberFragmented
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="0.001"}', values: '0+0x60' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="+Inf"}', values: '0+100x60' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="0.001"}', values: '0+100x60' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="+Inf"}', values: '0+100x60' }
  alert_rule_test:
  - eval_time: 5m
    alertname: KvMemberSlowFsync
  - eval_time: 15m
    alertname: KvMemberSlowFsync
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="0.001"}', values: '0+0x60' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-0",le="+Inf"}', values: '0+100x60' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="0.001"}', values: '0+100x60' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_disk_backend_commit_duration_seconds_bucket{namespace="data",job="demo",instance="demo-1",le="+Inf"}', values: '0+100x60' }
  alert_rule_test:
  - eval_time: 5m
    alertname: KvMemberSlowCommit
  - eval_time: 15m
    alertname: KvMemberSlowCommit
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="b",le="0.001"}', values: '0+0x60' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="b",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="b",le="+Inf"}', values: '0+100x60' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="c",le="0.001"}', values: '0+100x60' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="c",le="8.192"}', values: '0+100x60' }
  - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{namespace="data",job="demo",instance="demo-0",To="c",le="+Inf"}', values: '0+100x60' }
  alert_rule_test:
  - eval_time: 5m
    alertname: KvMemberSlowPeer
  - eval_time: 15m
    alertname: KvMemberSlowPeer
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, To: b, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_requests_in_flight{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'os_fd_used{namespace="data",job="demo",instance="demo-0"}', values: '90x60' }
  - { series: 'os_fd_limit{namespace="data",job="demo",instance="demo-0"}', values: '100x60' }
  - { series: 'os_fd_used{namespace="data",job="demo",instance="demo-1"}', values: '10x60' }
  - { series: 'os_fd_limit{namespace="data",job="demo",instance="demo-1"}', values: '100x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvMemberManyFiles
  - eval_time: 10m
    alertname: KvMemberManyFiles
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
- interval: 4m
  input_series:
  - { series: 'kv_node_data_check_timestamp_seconds{namespace="data",job="demo",instance="demo-0",check="peers"}', values: '0x800' }
  - { series: 'kv_node_data_check_timestamp_seconds{namespace="data",job="demo",instance="demo-1",check="peers"}', values: '0+240x400 0x400' }
  - { series: 'kv_node_data_check_timestamp_seconds{namespace="data",job="demo",instance="demo-2",check="peers"}', values: '0x700' }
  alert_rule_test:
  - eval_time: 48h
    alertname: KvMemberDataUnchecked
  - eval_time: 50h
    alertname: KvMemberDataUnchecked
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, check: peers, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_repair_timestamp_seconds{namespace="data",job="demo",instance="demo-0"}', values: '0 60x90' }
  - { series: 'kv_node_repair_timestamp_seconds{namespace="data",job="demo",instance="demo-1"}', values: '0x90' }
  - { series: 'kv_node_file_damaged{namespace="data",job="demo",instance="demo-0"}', values: '0x90' }
  - { series: 'kv_node_file_damaged{namespace="data",job="demo",instance="demo-1"}', values: '1x90' }
  alert_rule_test:
  - eval_time: 5m
    alertname: KvMemberRepaired
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
  - eval_time: 70m
    alertname: KvMemberRepaired
  - eval_time: 0m
    alertname: KvMemberFileDamaged
  - eval_time: 1m
    alertname: KvMemberFileDamaged
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-1, severity: critical }
- interval: 1m
  input_series:
  - { series: 'leader_election_master_status{namespace="site",pod="a",name="kv-operator"}', values: '1 0x60' }
  - { series: 'leader_election_master_status{namespace="other",pod="b",name="kv-operator"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 4m
    alertname: KvOperatorNotLeading
  - eval_time: 10m
    alertname: KvOperatorNotLeading
    exp_alerts:
    - exp_labels: { namespace: site, severity: critical }
- interval: 1m
  input_series:
  - { series: 'leader_election_master_status{namespace="site",pod="a",name="kv-operator"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 10m
    alertname: KvOperatorNotLeading
- interval: 1m
  input_series:
  - { series: 'kv_operator_build_info{namespace="kv"}', values: '1x60' }
  - { series: 'controller_runtime_reconcile_errors_total{namespace="kv",controller="kvcluster"}', values: '0+1x60' }
  alert_rule_test:
  - eval_time: 10m
    alertname: KvOperatorReconcileErrors
  - eval_time: 30m
    alertname: KvOperatorReconcileErrors
    exp_alerts:
    - exp_labels: { namespace: kv, controller: kvcluster, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_informer_last_contact_seconds{namespace="kv",pod="a",name="pods"}', values: '700x60' }
  - { series: 'kv_informer_last_contact_seconds{namespace="kv",pod="a",name="services"}', values: '5x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvOperatorWatchStale
  - eval_time: 1m
    alertname: KvOperatorWatchStale
    exp_alerts:
    - exp_labels: { namespace: kv, pod: a, name: pods, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_operator_build_info{namespace="kv"}', values: '1x60' }
  - { series: 'workqueue_longest_running_processor_seconds{namespace="kv",pod="a",name="kvcluster"}', values: '500x60' }
  - { series: 'workqueue_longest_running_processor_seconds{namespace="kv",pod="b",name="kvcluster"}', values: '50x60' }
  alert_rule_test:
  - eval_time: 0m
    alertname: KvOperatorStuck
  - eval_time: 1m
    alertname: KvOperatorStuck
    exp_alerts:
    - exp_labels: { namespace: kv, pod: a, name: kvcluster, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_backup_missing{namespace="data",kvcluster="bad",reason="TooOld"}', values: '1x60' }
  - { series: 'kvcluster_backup_missing{namespace="data",kvcluster="new",reason="NoneYet"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvClusterBackupMissing
  - eval_time: 10m
    alertname: KvClusterBackupMissing
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, reason: TooOld, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_snapshots_failed{namespace="data",kvcluster="bad"}', values: '0x4 2x60' }
  - { series: 'kvcluster_snapshots_failed{namespace="data",kvcluster="good"}', values: '0x60' }
  alert_rule_test:
  - eval_time: 14m
    alertname: KvClusterSnapshotFailing
  - eval_time: 15m
    alertname: KvClusterSnapshotFailing
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kvcluster_condition{namespace="data",kvcluster="bad",type="ArchiveReady"}', values: '0x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="good",type="ArchiveReady"}', values: '0x5 1x60' }
  - { series: 'kvcluster_archive_gap_timestamp_seconds{namespace="data",kvcluster="bad"}', values: '_x4 300x90' }
  - { series: 'kvcluster_archive_unverified{namespace="data",kvcluster="bad",reason="JobFailed"}', values: '1x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvClusterArchiveBehind
  - eval_time: 10m
    alertname: KvClusterArchiveBehind
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
  - eval_time: 6m
    alertname: KvClusterArchiveGap
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
  - eval_time: 66m
    alertname: KvClusterArchiveGap
  - eval_time: 9m
    alertname: KvClusterArchiveUnverified
  - eval_time: 10m
    alertname: KvClusterArchiveUnverified
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_quota_bytes{namespace="data",job="demo",instance="demo-0",prefix="/a/",mode="Enforce"}', values: '100x30' }
  - { series: 'kv_node_quota_bytes_max{namespace="data",job="demo",instance="demo-0",prefix="/a/",mode="Enforce"}', values: '100x30' }
  - { series: 'kv_node_quota_bytes{namespace="data",job="demo",instance="demo-0",prefix="/b/",mode="Warn"}', values: '99x30' }
  - { series: 'kv_node_quota_bytes_max{namespace="data",job="demo",instance="demo-0",prefix="/b/",mode="Warn"}', values: '100x30' }
  - { series: 'kv_node_quota_history_bytes{namespace="data",job="demo",instance="demo-0",prefix="/c/",mode="Warn"}', values: '9x30' }
  - { series: 'kv_node_quota_history_bytes_max{namespace="data",job="demo",instance="demo-0",prefix="/c/",mode="Warn"}', values: '8x30' }
  alert_rule_test:
  - eval_time: 4m
    alertname: KvMemberPrefixOverQuota
  - eval_time: 5m
    alertname: KvMemberPrefixOverQuota
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, prefix: /a/, mode: Enforce, severity: warning }
    - exp_labels: { namespace: data, job: demo, prefix: /c/, mode: Warn, severity: warning }
- interval: 1m
  input_series:
  - { series: 'kv_node_audit_dropped_total{namespace="data",job="demo",instance="demo-0"}', values: '0x5 7x40' }
  - { series: 'kv_node_audit_dropped_total{namespace="data",job="demo",instance="demo-1"}', values: '3x45' }
  alert_rule_test:
  - eval_time: 5m
    alertname: KvMemberAuditGap
  - eval_time: 7m
    alertname: KvMemberAuditGap
    exp_alerts:
    - exp_labels: { namespace: data, job: demo, instance: demo-0, severity: warning }
  - eval_time: 30m
    alertname: KvMemberAuditGap
- interval: 1m
  input_series:
  - { series: 'kvcluster_condition{namespace="data",kvcluster="bad",type="Following"}', values: '0x60' }
  - { series: 'kvcluster_condition{namespace="data",kvcluster="good",type="Following"}', values: '0x5 1x60' }
  - { series: 'kvcluster_ready{namespace="data",kvcluster="good"}', values: '0x60' }
  alert_rule_test:
  - eval_time: 9m
    alertname: KvClusterStandbyNotReady
  - eval_time: 10m
    alertname: KvClusterStandbyNotReady
    exp_alerts:
    - exp_labels: { namespace: data, kvcluster: bad, type: Following, severity: warning }
  - eval_time: 40m
    alertname: KvClusterNotReady
