# Most options enabled together.
fullnameOverride: store
commonLabels: { team: storage }
commonAnnotations: { example.org/contact: storage }
keep: true
spec:
  replicas: 5
  version: "3.7.1"
  storage: { size: 20Gi, quota: 8Gi, retention: { whenDeleted: Delete } }
  tls: { client: { requireClientCertificate: true }, peer: {} }
  tlsProtection: true
  env:
    - { name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://$(HOST_IP):4317" }
    - { name: OTEL_EXPORTER_OTLP_HEADERS, valueFrom: { secretKeyRef: { name: collector, key: headers } } }
  compaction: { keepMinutes: 60 }
  resources: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 2Gi } }
  scheduling:
    nodeSpread: Required
    nodeSelector: { disk: ssd }
    tolerations: [{ key: stateful, operator: Exists }]
  networkPolicy: { enabled: true }
podMonitor: { enabled: true, labels: { release: prometheus } }
prometheusRule: { enabled: true, labels: { release: prometheus }, exclude: [KvMemberFragmented] }
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: "{{ .Release.Name }}-extra" }
    data: { of: "{{ include \"kv-cluster.name\" . }}" }
