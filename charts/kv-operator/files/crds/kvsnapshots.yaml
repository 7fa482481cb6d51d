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
              copyOf:
                description: Name of another KvSnapshot of this cluster. If set, its file is copied as it is, instead of taking a new snapshot. Cannot be changed later.
                type: string
                minLength: 1
                maxLength: 253
                pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
              deadline:
                description: Time limit for taking the snapshot, such as 90m, 2h or 1d. The snapshot may wait this long to start, and then run this long. By default, it has 1h to start, and then as long as its size needs.
                type: string
                minLength: 2
                maxLength: 8
                pattern: "^[1-9][0-9]{0,5}[mhdw]$"
              deletionPolicy:
                description: Whether to keep or delete the stored snapshot file when this KvSnapshot is deleted. The file is always kept if the KvSnapshot is deleted with its namespace, CRD, owner or Helm release. For an automatic snapshot, Delete takes effect only when the snapshot expires, or with the annotation kvoperator.io/delete-file=true.
                type: string
                default: Retain
                enum:
                - Retain
                - Delete
              destination:
                description: Where to store the snapshot. Cannot be changed later.
                type: object
                properties:
                  azure:
                    description: Stores snapshots in Azure Blob Storage.
                    type: object
                    required:
                    - account
                    - container
                    properties:
                      account:
                        description: Name of the storage account.
                        type: string
                        minLength: 3
                        maxLength: 24
                        pattern: "^[a-z0-9]+$"
                      container:
                        description: Name of the container. The container must already exist.
                        type: string
                        minLength: 3
                        maxLength: 63
                        pattern: "^[a-z0-9](-?[a-z0-9])*$"
                      credentialsSecret:
                        description: "Name of a Secret in the same namespace with the key accountKey or sasToken, and optionally ca.crt. To use the workload identity of the pod's service account, leave it unset."
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      endpoint:
                        description: "URL of the account's blob service. Defaults to https://ACCOUNT.blob.core.windows.net."
                        type: string
                        minLength: 1
                        maxLength: 512
                        pattern: "^https?://[^/\\s$]+(/[a-z0-9]*)?$"
                      prefix:
                        description: Prefix of the names. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.
                        type: string
                        maxLength: 512
                    x-kubernetes-validations:
                    - message: "destination.azure.prefix cannot contain '..', '%2e', '%2f', tabs or line breaks"
                      rule: "!has(self.prefix) || !self.prefix.matches('(^|/)[.][.](/|$)|%2[eEfF]|[\\n\\r\\t]')"
                  compression:
                    description: Compression of new snapshots. Zstd adds .zst to their names. Defaults to None.
                    type: string
                    enum:
                    - None
                    - Zstd
                  encryption:
                    description: Encrypts new snapshots in the age format, and adds .age to their names.
                    type: object
                    required:
                    - recipients
                    properties:
                      recipients:
                        description: Public keys from age-keygen. The private key of any one of them can restore the snapshot.
                        type: array
                        maxItems: 16
                        items:
                          type: string
                          maxLength: 62
                          pattern: "^age1[02-9ac-hj-np-z]{58}$"
                    x-kubernetes-validations:
                    - message: encryption.recipients needs at least one public key
                      rule: size(self.recipients) > 0
                  gcs:
                    description: Stores snapshots in Google Cloud Storage.
                    type: object
                    required:
                    - bucket
                    properties:
                      bucket:
                        description: Name of the bucket. The bucket must already exist.
                        type: string
                        minLength: 3
                        maxLength: 222
                        pattern: "^[a-z0-9][-a-z0-9._]*[a-z0-9]$"
                      credentialsSecret:
                        description: "Name of a Secret in the same namespace with a service account's key in credentials.json, and optionally ca.crt. To use the workload identity of the pod's service account, leave it unset."
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      endpoint:
                        description: "URL of the service, such as a private endpoint. Defaults to https://storage.googleapis.com."
                        type: string
                        minLength: 1
                        maxLength: 512
                        pattern: "^https?://[^/\\s$]+/?$"
                      prefix:
                        description: Prefix of the names. Each snapshot is stored as PREFIX/NAMESPACE/CLUSTER/SNAPSHOT.db.
                        type: string
                        maxLength: 512
                    x-kubernetes-validations:
                    - message: "destination.gcs.prefix cannot contain '..', '%2e', '%2f', tabs or line breaks"
                      rule: "!has(self.prefix) || !self.prefix.matches('(^|/)[.][.](/|$)|%2[eEfF]|[\\n\\r\\t]')"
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
                      addressing:
                        description: "Whether the bucket's name is in the URL's path or in its host name. Defaults to Path if endpoint is set, and otherwise to VirtualHost."
                        type: string
                        enum:
                        - Path
                        - VirtualHost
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
                      kmsKeyId:
                        description: "ID, ARN or alias of the KMS key for server-side encryption. Defaults to the bucket's setting."
                        type: string
                        minLength: 1
                        maxLength: 512
                        pattern: "^[-A-Za-z0-9:/_.]+$"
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
                - message: set exactly one of destination.persistentVolumeClaim and destination.s3, gcs or azure
                  rule: "(has(self.persistentVolumeClaim) ? 1 : 0) + (has(self.s3) ? 1 : 0) + (has(self.gcs) ? 1 : 0) + (has(self.azure) ? 1 : 0) == 1"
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
            - message: "spec.copyOf of a KvSnapshot cannot be changed: create a new KvSnapshot instead"
              rule: "has(self.copyOf) == has(oldSelf.copyOf) && (!has(self.copyOf) || self.copyOf == oldSelf.copyOf)"
          status:
            type: object
            default:
              observedGeneration: 0
            properties:
              accessHash:
                description: Hash of the destination and the credentials with which the snapshot was started.
                type: string
              clusterId:
                description: ID of the cluster that the snapshot was taken of, in hexadecimal.
                type: string
              completedAt:
                description: Time when the snapshot succeeded or failed.
                type: string
                format: date-time
              conditions:
                description: Conditions of the snapshot. Ready is true once the snapshot is stored and verified. Stalled is true if it has failed or is unconfirmed.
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
              jobLacksImage:
                description: True while the Job that is taking the snapshot cannot pull its image.
                type: boolean
              jobProblem:
                description: The last problem of the Job that is taking the snapshot, if it has had one.
                type: string
              location:
                description: "Where the snapshot is stored: a URL, or a path on the PersistentVolumeClaim."
                type: string
              lockedUntil:
                description: Time until which the bucket forbids deleting the file. Retention waits for it.
                type: string
                format: date-time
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
              recipients:
                description: For a copy, the public keys for which its original was encrypted.
                type: array
                maxItems: 16
                items:
                  type: string
              restored:
                description: True if this KvSnapshot was restored or copied, and refers to a file that an earlier one wrote.
                type: boolean
              reverified:
                description: For a restored KvSnapshot, true if a Job has verified the file since. Otherwise it does not count for BackupReady.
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
                description: True if the snapshot passed verification of its checksum, its database pages and its key-value hash at its revision, and was read back from its location. False if it is whole, but no member has confirmed that hash.
                type: boolean
    served: true
    storage: true
    subresources:
      status: {}
