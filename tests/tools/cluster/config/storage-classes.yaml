# Like a network disk: a pod on any node can mount it.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: standard
  annotations: { storageclass.kubernetes.io/is-default-class: "true" }
provisioner: test.kvoperator.io/folder
allowVolumeExpansion: true
---
# Like a local disk: it stays on the node of the first pod that uses it.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: node-local }
provisioner: test.kvoperator.io/folder
allowVolumeExpansion: true
volumeBindingMode: WaitForFirstConsumer
---
# Like some NFS and host-path provisioners: fsGroup is ignored, so only root can write.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: root-only }
provisioner: test.kvoperator.io/folder
