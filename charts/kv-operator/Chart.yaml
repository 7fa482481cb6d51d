apiVersion: v2
name: kv-operator
description: A Kubernetes operator that deploys and manages replicated, etcd-compatible key-value clusters.
type: application
version: 11.0.0
appVersion: "11.0.0"
# The CRDs use CEL quantity functions. The "-0" also accepts cloud providers' versions, such as v1.30.2-gke.1.
kubeVersion: ">=1.29.0-0"
keywords: [etcd, key-value, database, operator]
annotations:
  artifacthub.io/operator: "true"
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
  artifacthub.io/crds: |
    - kind: KvCluster
      version: v1
      name: kvclusters.kvoperator.io
      displayName: KvCluster
      description: A replicated, etcd-compatible key-value store.
    - kind: KvSnapshot
      version: v1
      name: kvsnapshots.kvoperator.io
      displayName: KvSnapshot
      description: A point-in-time backup of a KvCluster.
    - kind: KvUser
      version: v1
      name: kvusers.kvoperator.io
      displayName: KvUser
      description: An etcd user of a KvCluster, and a Secret with its credentials.
    - kind: KvRestore
      version: v1
      name: kvrestores.kvoperator.io
      displayName: KvRestore
      description: Takes a KvCluster back to earlier data, once.
  artifacthub.io/crdsExamples: |
    - apiVersion: kvoperator.io/v1
      kind: KvCluster
      metadata: { name: demo }
      spec: { replicas: 3, storage: { size: 1Gi } }
