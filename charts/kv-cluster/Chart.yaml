apiVersion: v2
name: kv-cluster
description: Creates a KvCluster, a replicated, etcd-compatible key-value store. Requires the kv-operator chart.
type: application
version: 11.0.0
appVersion: "11.0.0"
kubeVersion: ">=1.29.0-0"
keywords: [etcd, key-value, database]
annotations:
  artifacthub.io/category: database
  artifacthub.io/license: Apache-2.0
