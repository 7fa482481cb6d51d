# Alerts on the operator's own metrics. The chart replaces OPERATOR_NAMESPACE with the release namespace, because an
# absent metric has no labels to take the namespace from.
#
# Other operators also export controller_runtime_* and workqueue_*. So those rules keep only the series of targets that
# also export kv_operator_build_info, or whose container is named kv-operator, because a filter can drop that metric.
- alert: KvOperatorNotLeading
  expr: absent(leader_election_master_status{namespace="OPERATOR_NAMESPACE",name="kv-operator"} == 1)
  for: 5m
  labels: { severity: critical, namespace: "OPERATOR_NAMESPACE" }
  annotations:
    summary: "No operator is active in namespace {{ $labels.namespace }}."
    description: >-
      No operator pod reports that it is the leader. Clusters keep serving, but repairs, certificate renewals and spec
      changes have stopped. Check the operator pods.
- alert: KvOperatorReconcileErrors
  expr: >-
    sum by (namespace, controller) (
      increase(controller_runtime_reconcile_errors_total[15m])
      and on (namespace, job, instance) (kv_operator_build_info or up{container="kv-operator"})) > 5
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: "The operator in {{ $labels.namespace }} had {{ $value | humanize }} reconcile errors in 15 minutes (controller {{ $labels.controller }})."
    description: >-
      The operator retries each cluster at least once a minute. Check its log for the errors.
- alert: KvOperatorWatchStale
  expr: max by (namespace, pod, name) (kv_informer_last_contact_seconds) > 600
  for: 1m
  labels: { severity: warning }
  annotations:
    summary: "Operator {{ $labels.pod }} has had no response on its {{ $labels.name }} watch for {{ $value | humanizeDuration }}."
    description: >-
      The operator's cache may be out of date. Check its connection to the API server and its RBAC permissions.
- alert: KvOperatorStuck
  expr: >-
    max by (namespace, pod, name) (
      workqueue_longest_running_processor_seconds
      and on (namespace, job, instance) (kv_operator_build_info or up{container="kv-operator"})) > 420
  for: 1m
  labels: { severity: warning }
  annotations:
    summary: "Operator {{ $labels.pod }} has been reconciling one object for {{ $value | humanizeDuration }}."
    description: >-
      A reconcile should time out after 6 minutes. Save the operator's log, then restart its pod.
