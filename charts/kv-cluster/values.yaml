# Default values for the kv-cluster chart. Helm validates them against values.schema.json. README.md lists them.
# The defaults admit only clients with a certificate, and have no backups. For real data, see values-production.yaml.

# -- Name of the KvCluster. Defaults to the release name. Cannot be changed later.
fullnameOverride: ""
# -- Namespace of all objects. Defaults to the release namespace.
namespaceOverride: ""
# -- Labels added to all objects.
commonLabels: {}
# -- Annotations added to all objects.
commonAnnotations: {}
# -- Annotations added to the KvCluster.
annotations: {}

# -- The KvCluster spec. Omitted fields get the operator's defaults. The chart drops null fields, sets the quota of
# quotaForSize, and lowers a memory request of 10Gi to a smaller limit. For the list of fields, see docs/api.md or run
# `kubectl explain kvcluster.spec`.
spec:
  replicas: 3
  storage:
    size: 1Gi

# -- The storage quota for each volume size, such as `{ 20Gi: 7.5Gi }`. It applies unless you set spec.storage.quota, and
# helm upgrade does not let it lower the quota of an existing cluster. See docs/reference/sizing.md.
quotaForSize: {}

# -- Keep the KvCluster when the release is uninstalled.
keep: false

podMonitor:
  # -- Create a PodMonitor for the members. Not needed if the kv-operator chart has metrics.members.enabled set.
  enabled: false
  # -- Labels added to the PodMonitor, to match your Prometheus's podMonitorSelector.
  labels: {}
  # -- Scrape interval.
  interval: 15s
  # -- Relabeling rules applied to scraped metrics.
  metricRelabelings: []

# OpenShift needs these rules. Elsewhere, the rules of the kv-operator chart already cover the members of all clusters.
prometheusRule:
  # -- Create a PrometheusRule with the alerts on this cluster's members, in the cluster's namespace.
  enabled: false
  # -- Labels added to the PrometheusRule, to match your Prometheus's ruleSelector.
  labels: {}
  # -- Labels added to every alert.
  alertLabels: {}
  # -- Names of alerts to disable.
  exclude: []
  # -- Base URL of the runbooks. Each alert links to ALERT_NAME.md under this URL.
  runbookBaseUrl: https://github.com/kvoperator/kvoperator/blob/main/charts/kv-operator/runbooks

# -- Let Helm check that a Prometheus selects the monitor and the rules, and warn in the notes if none does.
# Helm then fails unless you may list Prometheus objects in all namespaces, and get this release's Namespace.
checkPrometheus: false

# -- Extra Kubernetes objects to install with the release. Strings are rendered as Helm templates.
extraObjects: []
