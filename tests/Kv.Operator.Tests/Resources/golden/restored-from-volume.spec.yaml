# Begins with a snapshot in a volume.
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: copy, namespace: default, uid: 11111111-2222-3333-4444-555555555557 }
spec:
  bootstrap:
    fromSnapshot:
      bumpRevision: 0
      location: { persistentVolumeClaim: { claimName: backups, path: demo/of a day.db } }
