# A manifest with hardly any settings.
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: demo, namespace: default, uid: 11111111-2222-3333-4444-555555555555 }
spec: { replicas: 3, storage: { size: 1Gi } }
