# All Prometheus and Grafana integrations.
metrics:
  podMonitor:
    enabled: true
    labels: { release: prometheus }
    relabelings: [{ sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node }]
  serviceMonitor: { enabled: true }
  members: { enabled: true, metricRelabelings: [{ sourceLabels: [__name__], regex: "go_.*", action: drop }] }
  prometheusRule:
    enabled: true
    alertLabels: { team: storage }
    exclude: [KvMemberFragmented]
    runbookBaseUrl: https://runbooks.example.org/kv/
dashboards: { enabled: true, namespace: grafana, annotations: { grafana_folder: Storage } }
