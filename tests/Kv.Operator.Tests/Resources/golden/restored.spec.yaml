# Begins with a snapshot in a store.
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: copy, namespace: default, uid: 11111111-2222-3333-4444-555555555556 }
spec:
  env: [{ name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://collector.observability:4317" }]
  replicas: 3
  storage: { size: 10Gi }
  resources: { limits: { memory: 1Gi } }
  bootstrap:
    fromSnapshot:
      location:
        s3:
          bucket: backups
          key: demo/2026-01-01.db
          endpoint: https://store.example
          region: here
          credentialsSecret: store
