# Every option is set.
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: big, namespace: stores, uid: 11111111-2222-3333-4444-555555555555 }
spec:
  replicas: 5
  image: registry.example/kv-node:3.7.1
  imagePullPolicy: Always
  imagePullSecrets: [{ name: registry }]
  storage:
    size: 20Gi
    storageClassName: fast
    quota: 8Gi
    retention: { whenScaled: Retain, whenDeleted: Delete }
  prefixQuotas: [{ prefix: /a/, size: 1Gi, historySize: 4Gi, mode: Warn }]
  options:
    heartbeatIntervalMilliseconds: 200
    electionTimeoutMilliseconds: 2000
    snapshotCount: 50000
    maxTxnOps: 256
    maxRequestBytes: 2097152
    maxConcurrentStreams: 1000
    logLevel: Warn
    extensiveMetrics: true
  env:
    - { name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://$(HOST_IP):4317" }
    - { name: OTEL_EXPORTER_OTLP_HEADERS, valueFrom: { secretKeyRef: { name: collector, key: headers } } }
    - { name: OTEL_RESOURCE_ATTRIBUTES, value: deployment.environment.name=production }
  compaction: { keepMinutes: 60 }
  tls:
    client: { issuer: Operator, requireClientCertificate: true, extraNames: [kv.example] }
    peer: { issuer: Secret, secretName: my-peer-tls }
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 2Gi }
  scheduling:
    nodeSpread: Required
    zoneSpread: Required
    nodeSelector: { disk: ssd }
    tolerations: [{ key: stores, operator: Exists, effect: NoSchedule }]
    priorityClassName: important
    serviceAccountName: stores
  podMetadata:
    labels: { team: storage }
    annotations: { example/note: hello }
  clientService: { type: LoadBalancer, annotations: { example/lb: internal } }
  networkPolicy: { enabled: true }
