# Alerts on the cluster metrics that the operator exports. Each alert has a runbook in runbooks/NAME.md.
- alert: KvClusterNoQuorum
  expr: max by (namespace, kvcluster) (kvcluster_unavailable{reason!="Forming"}) == 1
  for: 2m
  labels: { severity: critical }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has lost quorum and cannot accept writes."
    description: >-
      For 2 minutes, too few voting members have been healthy to form a quorum. The operator does not change the
      membership in this state. Bring the missing members back.
- alert: KvClusterMemberDown
  expr: >-
    max by (namespace, kvcluster) (kvcluster_members_healthy)
    < max by (namespace, kvcluster) (kvcluster_members)
    unless on (namespace, kvcluster) kvcluster_condition{type="Hibernated"} == 1
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "A member of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is down."
    description: >-
      At least one member has been unhealthy for 10 minutes (healthy members: {{ $value }}). The operator should have
      restarted or replaced it by now. Check the member's pod.
- alert: KvClusterNotReady
  expr: >-
    max by (namespace, kvcluster) (kvcluster_ready) == 0
    unless on (namespace, kvcluster) kvcluster_condition{type=~"Paused|Hibernated"} == 1
    unless on (namespace, kvcluster) kvcluster_condition{type="Following"}
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has not been ready for 30 minutes."
    description: >-
      The cluster does not match its spec. Check its Progressing and Degraded conditions to see what the operator is
      waiting for.
- alert: KvClusterDegraded
  expr: >-
    max by (namespace, kvcluster, reason)
    (kvcluster_degraded{reason!~"RolloutStalled|StoreFull|Corrupt|DataLost|MemberDown"}) == 1
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is degraded: {{ $labels.reason }}."
    description: >-
      Read the message of the cluster's Degraded condition, and look up the reason in docs/troubleshooting.md.
- alert: KvClusterDataLost
  expr: max by (namespace, kvcluster) (kvcluster_degraded{reason="DataLost"}) == 1
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has lost all of its data volumes."
    description: >-
      The operator does not restart the cluster empty, because that would hide the data loss. Reattach the volumes or
      restore a snapshot.
- alert: KvClusterCorrupt
  expr: max by (namespace, kvcluster) (kvcluster_degraded{reason="Corrupt"}) == 1
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "A member of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has data that differs from the other members' data."
    description: >-
      No majority shows which member is right, or too few others are healthy to replace the wrong one. The Degraded
      condition has the way out.
- alert: KvClusterStoreFull
  expr: max by (namespace, kvcluster) (kvcluster_degraded{reason="StoreFull"}) == 1
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} rejects writes because its database is full."
    description: >-
      Delete keys, or increase spec.storage.quota or the memory limit. The cluster's status says which is needed.
- alert: KvClusterRolloutStalled
  expr: max by (namespace, kvcluster) (kvcluster_degraded{reason="RolloutStalled"}) == 1
  for: 1m
  labels: { severity: warning }
  annotations:
    summary: "The rolling update of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has stalled."
    description: >-
      New settings have failed. The members keep those with which they last served. Fix or revert the change.
- alert: KvClusterSpecInvalid
  expr: max by (namespace, kvcluster) (kvcluster_condition{type="SpecValid"}) == 0
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has an invalid spec."
    description: >-
      The members keep their last valid settings until you fix the field named in the SpecValid condition.
- alert: KvClusterBackupMissing
  expr: max by (namespace, kvcluster, reason) (kvcluster_backup_missing{reason!="NoneYet"}) == 1
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has no recent snapshot: {{ $labels.reason }}."
    description: >-
      Two scheduled runs have passed without a successful snapshot, all successful snapshots were deleted, none can be
      restored with the present settings, or the schedule is invalid. Check the BackupReady condition.
- alert: KvClusterSnapshotFailing
  expr: max by (namespace, kvcluster) (kvcluster_snapshots_failed) > 0
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "Snapshots of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} are failing."
    description: >-
      Failed snapshots since the last successful one: {{ $value }}. The status of each failed KvSnapshot shows its last
      error.
- alert: KvClusterArchiveBehind
  expr: max by (namespace, kvcluster) (kvcluster_condition{type="ArchiveReady"}) == 0
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "The archive of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is not keeping up."
    description: >-
      Writes after status.archive.until cannot be restored yet, or the archive's upkeep fails. Check the ArchiveReady
      condition.
- alert: KvClusterArchiveGap
  expr: time() - max by (namespace, kvcluster) (kvcluster_archive_gap_timestamp_seconds) < 3600
  labels: { severity: warning }
  annotations:
    summary: "The archive of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has a gap."
    description: >-
      Part of the log never reached the archive, so the moments in it cannot be restored. Archiving has gone on from a
      new snapshot.
- alert: KvClusterArchiveUnverified
  expr: max by (namespace, kvcluster) (kvcluster_archive_unverified) == 1
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "A trial restore of the archive of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has failed."
    description: >-
      The archive may not restore when it is needed. Check the ArchiveVerified condition.
- alert: KvClusterStandbyNotReady
  expr: max by (namespace, kvcluster, type) (kvcluster_condition{type=~"Following|Promotable"}) == 0
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: "The standby {{ $labels.namespace }}/{{ $labels.kvcluster }} is not ready to take over."
    description: >-
      It is behind its source, the source is silent, or a promotion would lack something. Check its {{ $labels.type }}
      condition.
# These are the reasons in status.problems that no other alert covers.
- alert: KvClusterNeedsAttention
  expr: >-
    max by (namespace, kvcluster, reason) (
    kvcluster_problem{reason=~"Auth.*|User.*|RotationWaiting|QuotasNotEnforced|SourceNotNotified|Deletion.*"} or
    kvcluster_problem{reason=~"(Secret|Claim|Copy|BackupKey)Missing|.*Unusable|BackupUnconfirmed"} or
    kvcluster_problem{reason=~"ImportFailed|RetentionStalled|PromotionAtRisk|LowMemory"}) == 1
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} needs attention: {{ $labels.reason }}."
    description: >-
      The members serve, but a backup, a user or a certificate needs a person. The entry with this reason in the
      cluster's status.problems says what to do.
- alert: KvClusterPausedTooLong
  expr: max by (namespace, kvcluster) (kvcluster_condition{type="Paused"}) == 1
  for: 24h
  labels: { severity: info }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} has been paused for 24 hours."
    description: >-
      The operator does not repair a paused cluster. Set spec.paused to false to resume.
# KvClusterMembersInOneZone covers the reason SingleZone. TooFewMembers follows from spec.replicas.
- alert: KvClusterQuorumInOnePlace
  expr: max by (namespace, kvcluster, reason) (kvcluster_quorum_at_risk{reason=~"SharedNode|SharedZone"}) == 1
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} would lose quorum with one node or zone: {{ $labels.reason }}."
    description: >-
      Too many members share a node or zone. The cluster's FaultTolerant condition names them, and says why the operator
      has not moved one.
- alert: KvClusterMembersOnOneNode
  expr: >-
    max by (namespace, kvcluster) (kvcluster_nodes) == 1
    and on (namespace, kvcluster) max by (namespace, kvcluster) (kvcluster_members) > 1
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "All members of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} run on the same node."
    description: >-
      If that node fails, the cluster becomes unavailable. Spread the members across nodes.
# To stay quiet in single-zone installations, this fires only if some cluster spanned several zones in the past week.
- alert: KvClusterMembersInOneZone
  expr: >-
    max by (namespace, kvcluster) (kvcluster_zones) == 1
    and on (namespace, kvcluster) max by (namespace, kvcluster) (kvcluster_nodes) > 1
    and on () max(max_over_time(kvcluster_zones[1w])) > 1
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "All members of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} run in the same zone."
    description: >-
      If that zone fails, the cluster becomes unavailable. Members of this or another cluster ran in other zones in the
      past week. Spread the members across zones.
- alert: KvClusterBlocksDrain
  expr: >-
    label_replace(
      kube_poddisruptionbudget_status_pod_disruptions_allowed,
      "kvcluster", "$1", "poddisruptionbudget", "(.+)") == 0
    and on (namespace, kvcluster) max by (namespace, kvcluster) (kvcluster_ready) == 1
    and on (namespace, kvcluster) max by (namespace, kvcluster) (kvcluster_members) > 1
  for: 1h
  labels: { severity: warning }
  annotations:
    summary: "Cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} is healthy, but its PodDisruptionBudget allows no evictions."
    description: >-
      Draining a node that runs one of its members will hang. If the cluster has two members, scale it to three.
- alert: KvClusterCertificateExpiring
  expr: min by (namespace, kvcluster) (kvcluster_certificates_expire_timestamp_seconds) - time() < 7 * 86400
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: "A certificate of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} expires in {{ $value | humanizeDuration }}."
    description: >-
      The certificate should have been renewed after two thirds of its lifetime. Check its issuer.
- alert: KvClusterCertificateExpiring
  expr: min by (namespace, kvcluster) (kvcluster_certificates_expire_timestamp_seconds) - time() < 86400
  for: 15m
  labels: { severity: critical }
  annotations:
    summary: "A certificate of cluster {{ $labels.namespace }}/{{ $labels.kvcluster }} expires in {{ $value | humanizeDuration }}."
    description: >-
      When the certificate expires, peer or client connections will fail. Renew it now.
- alert: KvClusterVolumeNearFull
  expr: >-
    label_replace(
      kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes,
      "kvcluster", "$1", "persistentvolumeclaim", "data-(.+)-[0-9]+") < 0.1
    and on (namespace, kvcluster) kvcluster_members
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has only {{ $value | humanizePercentage }} free space."
    description: >-
      If the volume fills up, its member exits. Increase spec.storage.size.
