# Schema of all values except spec, which generate.sh adds from the KvCluster CRD.
$schema: http://json-schema.org/draft-07/schema#
title: Values of kv-cluster
type: object
additionalProperties: false
properties:
  global: { type: object }
  fullnameOverride:
    description: Name of the KvCluster. Defaults to the release name.
    type: string
    maxLength: 40
    pattern: "^([a-z]([-a-z0-9]*[a-z0-9])?)?$"
  namespaceOverride:
    description: Namespace of all objects. Defaults to the release namespace.
    type: string
    maxLength: 63
  commonLabels: { description: Labels added to all objects., type: object, additionalProperties: { type: string } }
  commonAnnotations:
    description: Annotations added to all objects.
    type: object
    additionalProperties: { type: string }
  annotations: { description: Annotations added to the KvCluster., type: object, additionalProperties: { type: string } }
  quotaForSize:
    description: The storage quota for each volume size. It applies unless spec.storage.quota is set.
    type: object
    additionalProperties: { type: string, pattern: '^[0-9]+(\.[0-9]+)?([KMGT]i|[kMGT])?$' }
  keep: { description: Keep the KvCluster when the release is uninstalled., type: boolean }
  podMonitor:
    type: object
    additionalProperties: false
    properties:
      enabled: { description: Create a PodMonitor for the members., type: boolean }
      labels: { type: object, additionalProperties: { type: string } }
      interval: { type: string, pattern: "^[0-9]+(ms|s|m|h)$" }
      metricRelabelings: { type: array, items: { type: object } }
  prometheusRule:
    type: object
    additionalProperties: false
    properties:
      enabled: { description: Create a PrometheusRule with the alerts on the members., type: boolean }
      labels: { type: object, additionalProperties: { type: string } }
      alertLabels: { type: object, additionalProperties: { type: string } }
      exclude: { type: array, items: { type: string } }
      runbookBaseUrl: { type: string }
  checkPrometheus: { description: Let Helm check that a Prometheus selects the monitor and the rules., type: boolean }
  extraObjects: { description: Extra Kubernetes objects to install., type: array, items: { type: [object, string] } }
