apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvsnapshots.kvoperator.io
spec:
  group: kvoperator.io
  names:
    kind: KvSnapshot
    listKind: KvSnapshotList
    plural: kvsnapshots
    shortNames:
    - kvs
    singular: kvsnapshot
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".spec.cluster"
      name: Cluster
      type: string
    - jsonPath: ".status.phase"
      name: Phase
      type: string
    - jsonPath: ".status.revision"
      name: Revision
      type: integer
    - jsonPath: ".status.size"
      name: Size
      type: integer
    - jsonPath: ".status.verified"
      name: Verified
      type: boolean
    - jsonPath: ".metadata.creationTimestamp"
      name: Age
      type: date
    - jsonPath: ".status.message"
      name: Message
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: A point-in-time backup of a KvCluster. Creating a KvSnapshot takes the snapshot.
        type: object
        required:
        - spec
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            required:
            - cluster
            - destination
            properties:
              cluster:
                description: Name of the KvCluster to back up, in the same namespace. Cannot be changed later.
                type: string
                minLength: 1
                maxLength: 40
                pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
              deadline:
                description: Time limit for taking the snapshot, such as 90m, 2h or 1d. Defaults to 1h.
                type: string
                minLength: 2
                maxLength: 8
                pattern: "^[1-9][0-9]{0,5}[mhdw]$"
              deletionPolicy:
                description: Whether to keep or delete the stored snapshot file when this KvSnapshot is deleted. The file is always kept if the KvSnapshot is deleted with its namespace, CRD, owner or Helm release.
                type: string
                default: Retain
                enum:
                - Retain
                - Delete
              destination:
                description: Where to store the snapshot. Set either persistentVolumeClaim or s3. Cannot be changed later.
                type: object
                properties:
                  persistentVolumeClaim:
                    description: Stores snapshots in a directory on a PersistentVolumeClaim.
                    type: object
                    required:
                    - claimName
                    properties:
                      claimName:
                        description: Name of the PersistentVolumeClaim, in the same namespace.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      path:
                        description: Directory for snapshots, relative to the root of the volume. Each file is stored as PATH/CLUSTER/SNAPSHOT.db.
                        type: string
                        maxLength: 512
                    x-kubernetes-validations:
                    - message: "destination.persistentVolumeClaim.path must be a relative path: it cannot start with '/' or contain '..'"
                      rule: "!has(self.path) || !self.path.matches('(^/|(^|/)[.][.](/|$))')"
                    - message: "destination.persistentVolumeClaim.path cannot contain '..', '%2e', '%2f', tabs or line breaks"
                      rule: "!has(self.path) || !self.path.matches('(^|/)[.][.](/|$)|%2[eEfF]|[\\n\\r\\t]')"
                  s3:
                    description: Stores snapshots in S3 or an S3-compatible object store.
                    type: object
                    required:
                    - bucket
                    properties:
                      bucket:
                        description: Name of the bucket. The bucket must already exist.
                        type: string
                        minLength: 3
                        maxLength: 63
                        pattern: "^[a-z0-9][-a-z0-9.]*[a-z0-9]$"
                      credentialsSecret:
                        description: "Name of a Secret in the same namespace with the keys accessKeyId and secretAccessKey, and optionally sessionToken and ca.crt. To use the workload identity of the pod's service account, leave it unset or name a Secret that has only ca.crt."
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      endpoint:
                        description: URL of the S3-compatible service. Leave unset for AWS S3.
                        type: string
                        minLength: 1
                        maxLength: 512
                        pattern: "^https?://[^/\\s]+/?$"
                      prefix:
                        description: Prefix of the object keys. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.
                        type: string
                        maxLength: 512
                      region:
                        description: Region used to sign requests. Defaults to us-east-1.
                        type: string
                        minLength: 1
                        maxLength: 64
                    x-kubernetes-validations:
                    - message: "destination.s3.prefix cannot contain '..', '%2e', '%2f', tabs or line breaks"
                      rule: "!has(self.prefix) || !self.prefix.matches('(^|/)[.][.](/|$)|%2[eEfF]|[\\n\\r\\t]')"
                x-kubernetes-validations:
                - message: set exactly one of destination.persistentVolumeClaim and destination.s3
                  rule: "has(self.persistentVolumeClaim) != has(self.s3)"
              resources:
                description: "Requests and limits of this snapshot's Jobs. Defaults to the cluster's spec.snapshots.resources."
                type: object
                properties:
                  claims:
                    type: array
                    items:
                      type: object
                      properties:
                        name:
                          type: string
                        request:
                          type: string
                  limits:
                    type: object
                    additionalProperties:
                      pattern: "^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))))?$"
                      x-kubernetes-int-or-string: true
                  requests:
                    type: object
                    additionalProperties:
                      pattern: "^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))))?$"
                      x-kubernetes-int-or-string: true
              serviceAccountName:
                description: "Service account of this snapshot's Jobs. Defaults to the cluster's spec.snapshots.serviceAccountName, or else to the members' service account."
                type: string
                minLength: 1
                maxLength: 253
                pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
            x-kubernetes-validations:
            - message: "spec.cluster and spec.destination of a KvSnapshot cannot be changed: create a new KvSnapshot instead"
              rule: "self.cluster == oldSelf.cluster && self.destination == oldSelf.destination"
          status:
            type: object
            default:
              observedGeneration: 0
            properties:
              clusterId:
                description: ID of the cluster that the snapshot was taken of, in hexadecimal.
                type: string
              completedAt:
                description: Time when the snapshot succeeded or failed.
                type: string
                format: date-time
              conditions:
                description: Conditions of the snapshot. Ready is true once the snapshot is stored and verified. Stalled is true if it has failed.
                type: array
                maxItems: 16
                items:
                  type: object
                  required:
                  - type
                  properties:
                    lastTransitionTime:
                      type: string
                      format: date-time
                    message:
                      type: string
                    observedGeneration:
                      type: integer
                      format: int64
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              location:
                description: "Where the snapshot is stored: an S3 URL, or a path on the PersistentVolumeClaim."
                type: string
              message:
                description: Details of the current phase, such as what the snapshot is waiting for or why it failed.
                type: string
              observedGeneration:
                description: The metadata.generation that this status is based on.
                type: integer
                format: int64
              owner:
                description: For a restored KvSnapshot, the UID of the KvSnapshot that wrote the file.
                type: string
              phase:
                description: "Phase of the snapshot: Pending, Running, Verifying, Done or Failed."
                type: string
              restored:
                description: True if this KvSnapshot was restored or copied, and refers to a file that an earlier one wrote.
                type: boolean
              revision:
                description: Revision of the key-value store at which the snapshot was taken.
                type: integer
                format: int64
              sha256:
                description: SHA-256 checksum of the snapshot file.
                type: string
              size:
                description: Size of the snapshot file, in bytes.
                type: integer
                format: int64
              startedAt:
                description: Time when the snapshot started.
                type: string
                format: date-time
              verified:
                description: True if the snapshot passed verification of its checksum, its database pages and its key-value hash at its revision, and was read back from its location.
                type: boolean
    served: true
    storage: true
    subresources:
      status: {}
