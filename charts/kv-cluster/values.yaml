# Default values for the kv-cluster chart. Helm validates them against values.schema.json. README.md lists them.
# The defaults have no TLS, so every pod can read and write the cluster. Start from values-production.yaml instead.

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

# -- The KvCluster spec, passed through unchanged. Omitted fields get the operator's defaults. For the list of fields,
# see docs/api.md or run `kubectl explain kvcluster.spec`.
spec:
  replicas: 3
  storage:
    size: 1Gi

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

# -- Extra Kubernetes objects to install with the release. Strings are rendered as Helm templates.
extraObjects: []
