# A volume for backups, and one snapshot of the cluster "demo" on that volume.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: demo-backups }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: kvoperator.io/v1
kind: KvSnapshot
metadata: { name: demo-first }
spec:
  cluster: demo
  destination: { persistentVolumeClaim: { claimName: demo-backups } }
