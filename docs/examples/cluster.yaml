# A cluster that accepts only clients with a certificate. The operator puts one in the Secret "demo-user-tls".
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: demo }
spec:
  replicas: 3
