# A new cluster that starts with the data of the snapshot "demo-first".
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: demo-restored }
spec:
  replicas: 1
  bootstrap: { fromSnapshot: { name: demo-first } }
