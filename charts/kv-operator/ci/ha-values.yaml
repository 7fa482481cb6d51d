# Two operator replicas on control plane nodes.
replicaCount: 2
priorityClassName: system-cluster-critical
nodeSelector: { node-role.kubernetes.io/control-plane: "" }
tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule }]
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector: { matchLabels: { app.kubernetes.io/name: kv-operator } }
networkPolicy:
  enabled: true
  metricsFrom: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
  egress: { enabled: true, apiServerCIDRs: [10.0.0.0/8] }
