apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvclusters.kvoperator.io
spec:
  group: kvoperator.io
  names:
    categories:
    - all
    kind: KvCluster
    listKind: KvClusterList
    plural: kvclusters
    shortNames:
    - kvc
    singular: kvcluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".status.attention"
      name: Attention
      type: string
    - jsonPath: ".spec.replicas"
      name: Replicas
      type: integer
    - jsonPath: ".status.readyReplicas"
      name: Ready
      type: integer
    - jsonPath: ".status.phase"
      name: Phase
      type: string
    - jsonPath: ".status.backup"
      name: Backup
      type: string
    - jsonPath: ".status.restorableUntil"
      name: Backup-Age
      type: date
    - jsonPath: ".status.release"
      name: Release
      type: string
    - jsonPath: ".metadata.creationTimestamp"
      name: Age
      type: date
    - jsonPath: ".status.observedAt"
      name: Observed
      type: date
    - jsonPath: ".status.version"
      name: Version
      priority: 1
      type: string
    - jsonPath: ".status.leader"
      name: Leader
      priority: 1
      type: string
    - jsonPath: ".status.message"
      name: Message
      priority: 1
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: A replicated, etcd-compatible key-value store.
        type: object
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            default: {}
            properties:
              allowedSnapshotDestinations:
                description: "Destinations that a KvSnapshot of this cluster may use, in addition to the buckets and claims in spec.snapshots and spec.upgrade. If the list names no claim, every claim is allowed except a member's."
                type: array
                maxItems: 16
                items:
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
              archive:
                description: Archives the log continuously, so that the cluster can be restored to any moment. Setting it restarts no member.
                type: object
                properties:
                  baseEvery:
                    description: How often the archiver takes a snapshot. A restore replays the log since one.
                    type: string
                    default: "1d"
                    minLength: 2
                    maxLength: 8
                    pattern: "^[1-9][0-9]{0,5}[mhdw]$"
                  destination:
                    description: Where to store the archive, in the folder CLUSTER.archive. Defaults to spec.snapshots.destination.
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
                  heldLogSize:
                    description: The most log that each member keeps on its volume while the log cannot be archived.
                    type: string
                    default: "1Gi"
                    minLength: 3
                    maxLength: 5
                    pattern: "^[1-9][0-9]{0,2}(Mi|Gi)$"
                  identitySecret:
                    description: Name of the Secret whose key identity holds the private key of an encrypted archive. Defaults to the Secret for restoring snapshots. The archiver does not get it.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  intervalSeconds:
                    description: How often new entries are stored. A lost cluster lacks about this much.
                    type: integer
                    format: int32
                    default: 10
                    minimum: 1
                    maximum: 3600
                  keepFor:
                    description: How far back the cluster can be restored, such as 12h or 4w. Older archive files are deleted.
                    type: string
                    default: "7d"
                    minLength: 2
                    maxLength: 8
                    pattern: "^[1-9][0-9]{0,5}[mhdw]$"
                  resources:
                    description: Requests and limits of the archiver. Defaults to requests of 100m and 128Mi, and a limit of 256Mi.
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
                    description: Service account of the archiver and its Jobs. Defaults to that of the snapshot Jobs.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  verifyEvery:
                    description: How often a Job restores the archive and compares it with the cluster, such as 12h, or never.
                    type: string
                    default: "1d"
                    minLength: 2
                    maxLength: 8
                    pattern: "^(never|[1-9][0-9]{0,5}[mhdw])$"
              auth:
                description: Whether clients must log in, and the logins of the operator and of snapshot Jobs. If it is unset or empty, the settings stay as they are.
                type: object
                properties:
                  enabled:
                    description: Turns authentication on or off. The operator first creates its own users. If unset, it stays as it is.
                    type: boolean
                  jwt:
                    description: Makes the members issue JWTs instead of simple tokens. Changing it restarts the members one at a time.
                    type: object
                    required:
                    - secretName
                    properties:
                      key:
                        description: Key in the Secret that holds the private key in PEM, or the shared key of an HS method.
                        type: string
                        default: jwt-token.pem
                        minLength: 1
                        maxLength: 253
                        pattern: "^[-._a-zA-Z0-9]+$"
                      secretName:
                        description: Name of the Secret with the signing key. To change the key, name another Secret.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      signMethod:
                        description: "Signing method, as in etcd's --auth-token."
                        type: string
                        default: RS256
                        minLength: 5
                        maxLength: 5
                        pattern: "^((RS|PS|ES|HS)(256|384|512)|EdDSA)$"
                      ttl:
                        description: How long a token is valid, such as 90s, 10m or 1h.
                        type: string
                        default: "10m"
                        minLength: 2
                        maxLength: 7
                        pattern: "^[1-9][0-9]{0,5}[smh]$"
                  passwordKey:
                    description: Key of the password in both Secrets. Defaults to password.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[-._a-zA-Z0-9]+$"
                  secretName:
                    description: Name of a Secret with the user name and password that the operator logs in with. The user must have the root role. If unset, the operator uses a generated password or a client certificate.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  secretNamespaces:
                    description: Other namespaces into which a KvUser of this cluster may have its Secret written.
                    type: array
                    maxItems: 1024
                    items:
                      type: string
                      maxLength: 63
                      pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  snapshotSecretName:
                    description: Name of a Secret with a separate root user for snapshot Jobs. If unset, they use secretName.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  username:
                    description: Name of the user in secretName, for a Secret that has only the password.
                    type: string
                    minLength: 1
                    maxLength: 64
                    pattern: "^[a-zA-Z0-9][-._@a-zA-Z0-9]*$"
                  usernameKey:
                    description: Key of the user name in both Secrets. Defaults to username.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[-._a-zA-Z0-9]+$"
              bootstrap:
                description: "Source of the cluster's initial data: a snapshot or a running etcd cluster. If unset, the cluster starts empty. It can be removed once the cluster has formed and an adoption has finished. Adding it again then has no effect."
                type: object
                properties:
                  fromEtcd:
                    description: Adopts a running etcd cluster. The new members join it, and its original members are removed after you set finalize to true.
                    type: object
                    required:
                    - endpoints
                    properties:
                      endpoints:
                        description: Client URLs of the etcd cluster to adopt. List all of its members if possible.
                        type: array
                        maxItems: 9
                        items:
                          type: string
                          maxLength: 512
                          pattern: "^https?://[^/\\s]+$"
                      finalize:
                        description: If true, the operator removes the original etcd members once all the new members have joined. Move your clients to the new Service first.
                        type: boolean
                        default: false
                      tlsSecret:
                        description: Name of the Secret that the operator uses to connect to etcd over TLS. It must contain ca.crt, plus tls.crt and tls.key if etcd requires client certificates.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                    x-kubernetes-validations:
                    - message: spec.bootstrap.fromEtcd.endpoints must contain at least one URL
                      rule: size(self.endpoints) > 0
                  fromSnapshot:
                    description: Restores the new cluster from a snapshot. Cannot be changed once the cluster has formed.
                    type: object
                    properties:
                      archive:
                        description: "Restores a moment from a cluster's archive. Without a time, revision or key, it is the latest."
                        type: object
                        required:
                        - destination
                        properties:
                          beforeDeletionOf:
                            description: Restores the state just before this key was last deleted.
                            type: string
                            minLength: 1
                            maxLength: 2048
                          cluster:
                            description: "Name of the cluster that was archived. Defaults to this cluster's name."
                            type: string
                            minLength: 1
                            maxLength: 40
                            pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
                          destination:
                            description: The destination in spec.archive of the cluster that was archived.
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
                          namespace:
                            description: "Namespace of the cluster that was archived. Defaults to this cluster's namespace."
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                          revision:
                            description: Restores the state at this revision.
                            type: integer
                            format: int64
                            minimum: 1
                          time:
                            description: "Restores the state at this time, such as 2026-01-31T12:00:00Z."
                            type: string
                            minLength: 20
                            maxLength: 40
                            pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,7})?(Z|[-+][0-9]{2}:[0-9]{2})$"
                          timeline:
                            description: Number of the timeline. Needed only if several could be meant.
                            type: integer
                            format: int32
                            minimum: 1
                        x-kubernetes-validations:
                        - message: set at most one of spec.bootstrap.fromSnapshot.archive.time, revision and beforeDeletionOf
                          rule: "(has(self.time) ? 1 : 0) + (has(self.revision) ? 1 : 0) + (has(self.beforeDeletionOf) ? 1 : 0) <= 1"
                      bucketAsOf:
                        description: "Reads a versioned bucket as it was just before this time, such as 2026-01-31T12:00:00Z. Use it if backups were overwritten or deleted."
                        type: string
                        minLength: 20
                        maxLength: 40
                        pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,7})?(Z|[-+][0-9]{2}:[0-9]{2})$"
                      bumpRevision:
                        description: "Amount added to the snapshot's revision, so that clients never see the revision go backwards after the restore. All earlier revisions are marked as compacted. 0 keeps the snapshot's revision. With the default, the revision comes from the clock if that is higher."
                        type: integer
                        format: int64
                        default: 1000000000
                        minimum: 0
                        maximum: 1000000000000
                      identitySecret:
                        description: Name of the Secret whose key identity holds the private key of an encrypted snapshot. Defaults to CLUSTER-backup-identity. Only the restore reads it.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      location:
                        description: Location of a snapshot file that has no KvSnapshot object, such as one saved with etcdctl.
                        type: object
                        properties:
                          azure:
                            description: Reads the snapshot from Azure Blob Storage.
                            type: object
                            required:
                            - account
                            - container
                            - key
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
                              key:
                                description: Name of the snapshot in the container.
                                type: string
                                minLength: 1
                                maxLength: 1024
                          gcs:
                            description: Reads the snapshot from Google Cloud Storage.
                            type: object
                            required:
                            - bucket
                            - key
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
                              key:
                                description: Name of the snapshot in the bucket.
                                type: string
                                minLength: 1
                                maxLength: 1024
                          persistentVolumeClaim:
                            description: "Reads the snapshot from a PersistentVolumeClaim in the cluster's namespace. The file is not modified."
                            type: object
                            required:
                            - claimName
                            - path
                            properties:
                              claimName:
                                description: "Name of the PersistentVolumeClaim, in the cluster's namespace."
                                type: string
                                minLength: 1
                                maxLength: 253
                                pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                              path:
                                description: Path of the snapshot file, relative to the root of the volume.
                                type: string
                                minLength: 1
                                maxLength: 512
                            x-kubernetes-validations:
                            - message: "location.persistentVolumeClaim.path must be a relative path: it cannot start with '/' or contain '..'"
                              rule: "!self.path.matches('(^/|(^|/)[.][.](/|$))')"
                          s3:
                            description: Reads the snapshot from S3 or an S3-compatible object store.
                            type: object
                            required:
                            - bucket
                            - key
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
                              key:
                                description: Object key of the snapshot in the bucket.
                                type: string
                                minLength: 1
                                maxLength: 1024
                              region:
                                description: Region used to sign requests. Defaults to us-east-1.
                                type: string
                                minLength: 1
                                maxLength: 64
                        x-kubernetes-validations:
                        - message: set exactly one of location.persistentVolumeClaim and location.s3, gcs or azure
                          rule: "(has(self.persistentVolumeClaim) ? 1 : 0) + (has(self.s3) ? 1 : 0) + (has(self.gcs) ? 1 : 0) + (has(self.azure) ? 1 : 0) == 1"
                      name:
                        description: "Name of the KvSnapshot to restore, in the cluster's namespace. Set one of name, location, newest and archive."
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      newRevision:
                        description: "The revision with which the cluster begins. Clients that have seen a higher one must be restarted. If it is not above the backup's revision, bumpRevision applies instead."
                        type: integer
                        format: int64
                        minimum: 2
                        maximum: 9000000000000000
                      newest:
                        description: Restores the newest snapshot of a cluster in a destination. It needs no KvSnapshot object.
                        type: object
                        required:
                        - destination
                        properties:
                          cluster:
                            description: "Name of the cluster that was backed up. Defaults to this cluster's name."
                            type: string
                            minLength: 1
                            maxLength: 40
                            pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
                          clusterId:
                            description: ID of the cluster that was backed up. Needed only if unrelated clusters have used the same folder.
                            type: string
                            minLength: 1
                            maxLength: 16
                            pattern: "^[1-9a-f][0-9a-f]*$"
                          destination:
                            description: The destination to which the cluster wrote its snapshots.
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
                          namespace:
                            description: "Namespace of the cluster that was backed up. Defaults to this cluster's namespace."
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                    x-kubernetes-validations:
                    - message: set exactly one of name, location, newest and archive in spec.bootstrap.fromSnapshot
                      rule: "(has(self.name) ? 1 : 0) + (has(self.location) ? 1 : 0) + (has(self.newest) ? 1 : 0) + (has(self.archive) ? 1 : 0) == 1"
                x-kubernetes-validations:
                - message: "set exactly one source in spec.bootstrap: fromSnapshot or fromEtcd"
                  rule: "has(self.fromSnapshot) != has(self.fromEtcd)"
                - message: spec.bootstrap cannot be changed from one kind of source to the other
                  rule: has(self.fromSnapshot) == has(oldSelf.fromSnapshot)
              clientService:
                description: Settings of the Service that clients connect to. The Service has the same name as the cluster.
                type: object
                properties:
                  aliases:
                    description: "Names of more Services that lead to the members, such as that of an adopted etcd. One that already exists keeps its address, and needs the annotation kvoperator.io/hand-over-to with the cluster's name."
                    type: array
                    maxItems: 8
                    items:
                      type: string
                      maxLength: 63
                      pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
                  annotations:
                    description: Annotations to add to the client Service, for example to configure a load balancer.
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
                  ipFamilyPolicy:
                    description: "Set it to PreferDualStack or RequireDualStack for an IPv4 and an IPv6 address. If unset, the Service has one address, of the Kubernetes cluster's first family."
                    type: string
                    enum:
                    - SingleStack
                    - PreferDualStack
                    - RequireDualStack
                  type:
                    description: Type of the client Service.
                    type: string
                    default: ClusterIP
                    enum:
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
              compaction:
                description: Automatic compaction of key history. Set either keepMinutes or keepRevisions. With or without it, the members compact the oldest history before it fills the storage quota or their memory.
                type: object
                properties:
                  keepMinutes:
                    description: Minutes of key history to keep. Older revisions are compacted.
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 5256000
                  keepRevisions:
                    description: Number of recent revisions to keep. Older revisions are compacted.
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 1000000000
                x-kubernetes-validations:
                - message: set exactly one of spec.compaction.keepMinutes and spec.compaction.keepRevisions
                  rule: "has(self.keepMinutes) != has(self.keepRevisions)"
              defragmentation:
                description: "Automatic defragmentation, which shrinks the members' database files. Enabled by default."
                type: object
                properties:
                  enabled:
                    description: If true, the operator defragments a member when the unused space in its database reaches the threshold.
                    type: boolean
                    default: true
                  threshold:
                    description: "Amount of unused space in a member's database that triggers defragmentation, such as 512Mi."
                    type: string
                    default: "512Mi"
                    minLength: 1
                    maxLength: 20
                    pattern: "^(0*[1-9][0-9]*(\\.[0-9]+)?|0+\\.[0-9]*[1-9][0-9]*)(Ki|Mi|Gi|Ti|k|M|G|T)?$"
              deletionProtection:
                description: If true, the API server refuses to delete this KvCluster or its namespace. The condition DeletionProtected shows whether it does.
                type: boolean
              disruption:
                description: Settings of the PodDisruptionBudget that limits how many members a node drain can evict at once.
                type: object
                properties:
                  allowSingleMemberEviction:
                    description: If true, the pod of a single-member cluster can be evicted, which causes downtime. A member whose volume is local to its node is never evicted, because its data would be lost with the node.
                    type: boolean
                    default: true
                  enabled:
                    description: If true, the operator creates a PodDisruptionBudget that blocks evictions that would break quorum.
                    type: boolean
                    default: true
              env:
                description: Environment variables for a proxy, OpenSSL and OpenTelemetry. Jobs and the archiver get them too, except those of OpenTelemetry. Changing them restarts the members one at a time.
                type: array
                maxItems: 32
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      description: "Name of the variable: HTTPS_PROXY, HTTP_PROXY, ALL_PROXY or NO_PROXY (also in lower case), SSL_CERT_FILE, SSL_CERT_DIR, or a name that starts with OTEL_ or OPENSSL_."
                      type: string
                      minLength: 6
                      maxLength: 128
                      pattern: "^((OTEL|OPENSSL)_[A-Z0-9_]+|(HTTPS?|ALL|NO)_PROXY|(https?|all|no)_proxy|SSL_CERT_(FILE|DIR))$"
                    value:
                      description: "Value of the variable. $(NODE_NAME), $(HOST_IP) and $(POD_IP) expand to the pod's node name, node IP and pod IP."
                      type: string
                      maxLength: 4096
                    valueFrom:
                      description: Reads the value from a Secret. Use this instead of value for credentials.
                      type: object
                      required:
                      - secretKeyRef
                      properties:
                        secretKeyRef:
                          description: The Secret and key that hold the value.
                          type: object
                          required:
                          - key
                          - name
                          properties:
                            key:
                              description: Key in the Secret that holds the value.
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: "^[-._a-zA-Z0-9]+$"
                            name:
                              description: "Name of the Secret, in the cluster's namespace. Members see changes to the Secret only after a restart."
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  x-kubernetes-validations:
                  - message: set exactly one of value and valueFrom for each variable in spec.env
                    rule: "has(self.value) != has(self.valueFrom)"
                  - message: "spec.env: the OTLP protocol must be grpc or http/protobuf"
                    rule: "!has(self.value) || !self.name.endsWith('_PROTOCOL') || self.value in ['', 'grpc', 'http/protobuf']"
                  - message: "spec.env: an endpoint must be an http or https URL, such as http://collector.observability:4317"
                    rule: "!has(self.value) || !self.name.endsWith('_ENDPOINT') || self.value.matches('^(https?://.+)?$')"
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              hibernated:
                description: If true, the operator takes a snapshot and stops all members. Their volumes stay, and the cluster wakes with the same IDs.
                type: boolean
              image:
                description: Full reference of the kv-node image. Cannot be combined with version.
                type: string
                minLength: 1
                maxLength: 512
                pattern: "^\\S+$"
              imagePullPolicy:
                description: Pull policy for the kv-node image.
                type: string
                default: IfNotPresent
                enum:
                - IfNotPresent
                - Always
                - Never
              imagePullSecrets:
                description: Secrets used to pull the kv-node image.
                type: array
                maxItems: 8
                items:
                  type: object
                  properties:
                    name:
                      type: string
              networkPolicy:
                description: Settings of the NetworkPolicy that restricts connections to the members. If it is unset or empty, the policy stays as it is.
                type: object
                properties:
                  clientsFrom:
                    description: Sources that can reach the client port, besides the members, the operator and snapshot Jobs. If unset, an existing policy keeps its list, and a new policy admits all sources.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        cidr:
                          description: Address range such as 10.0.0.0/24, for sources on the host network or outside Kubernetes.
                          type: string
                          minLength: 1
                          maxLength: 49
                          pattern: "^[0-9a-fA-F:.]+/[0-9]{1,3}$"
                        namespaceName:
                          description: "Namespace of the pods. If unset, it is the cluster's own namespace."
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                        podLabels:
                          description: Labels that the pods must have. If unset, all pods in the namespace match.
                          type: object
                          maxProperties: 32
                          additionalProperties:
                            type: string
                      x-kubernetes-validations:
                      - message: a source in spec.networkPolicy needs either cidr, or one or both of namespaceName and podLabels
                        rule: "has(self.cidr) != (has(self.namespaceName) || has(self.podLabels))"
                  enabled:
                    description: "If true, the operator creates a NetworkPolicy that lets only this cluster's members reach the peer port. If unset, it stays as it is, and a new cluster gets a policy only if you list sources."
                    type: boolean
                  metricsFrom:
                    description: Sources that can reach the metrics port, besides the members and the operator. If unset, an existing policy keeps its list, and a new policy admits all sources.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        cidr:
                          description: Address range such as 10.0.0.0/24, for sources on the host network or outside Kubernetes.
                          type: string
                          minLength: 1
                          maxLength: 49
                          pattern: "^[0-9a-fA-F:.]+/[0-9]{1,3}$"
                        namespaceName:
                          description: "Namespace of the pods. If unset, it is the cluster's own namespace."
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                        podLabels:
                          description: Labels that the pods must have. If unset, all pods in the namespace match.
                          type: object
                          maxProperties: 32
                          additionalProperties:
                            type: string
                      x-kubernetes-validations:
                      - message: a source in spec.networkPolicy needs either cidr, or one or both of namespaceName and podLabels
                        rule: "has(self.cidr) != (has(self.namespaceName) || has(self.podLabels))"
                  peersFrom:
                    description: Sources that can reach the peer port, besides the members. Use it for a move from or to etcd.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        cidr:
                          description: Address range such as 10.0.0.0/24, for sources on the host network or outside Kubernetes.
                          type: string
                          minLength: 1
                          maxLength: 49
                          pattern: "^[0-9a-fA-F:.]+/[0-9]{1,3}$"
                        namespaceName:
                          description: "Namespace of the pods. If unset, it is the cluster's own namespace."
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                        podLabels:
                          description: Labels that the pods must have. If unset, all pods in the namespace match.
                          type: object
                          maxProperties: 32
                          additionalProperties:
                            type: string
                      x-kubernetes-validations:
                      - message: a source in spec.networkPolicy needs either cidr, or one or both of namespaceName and podLabels
                        rule: "has(self.cidr) != (has(self.namespaceName) || has(self.podLabels))"
              options:
                description: Tuning options for kv-node. Changing an option restarts the members one at a time.
                type: object
                properties:
                  electionTimeoutMilliseconds:
                    description: How long a follower waits for a heartbeat before it starts an election, in milliseconds (--election-timeout). Must be at least 5 times the heartbeat interval.
                    type: integer
                    format: int32
                    default: 1000
                    minimum: 50
                    maximum: 50000
                  extensiveMetrics:
                    description: If true, members also export latency histograms for all gRPC calls (--metrics=extensive).
                    type: boolean
                  heartbeatIntervalMilliseconds:
                    description: "Interval between the leader's heartbeats, in milliseconds (--heartbeat-interval)."
                    type: integer
                    format: int32
                    default: 100
                    minimum: 10
                    maximum: 10000
                  logLevel:
                    description: Minimum severity of the messages that members log (--log-level).
                    type: string
                    enum:
                    - Debug
                    - Info
                    - Warn
                    - Error
                  maxConcurrentStreams:
                    description: Maximum number of concurrent streams per client connection (--max-concurrent-streams).
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 2147483647
                  maxRequestBytes:
                    description: Maximum size of a client request, in bytes (--max-request-bytes).
                    type: integer
                    format: int32
                    minimum: 1024
                    maximum: 104857600
                  maxTxnOps:
                    description: Maximum number of operations in a transaction (--max-txn-ops).
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 100000
                  snapshotCount:
                    description: Number of applied entries after which a member takes a Raft snapshot and truncates its log (--snapshot-count).
                    type: integer
                    format: int32
                    minimum: 100
                    maximum: 10000000
                x-kubernetes-validations:
                - message: spec.options.electionTimeoutMilliseconds must be at least 5 times heartbeatIntervalMilliseconds
                  rule: self.electionTimeoutMilliseconds >= 5 * self.heartbeatIntervalMilliseconds
              paused:
                description: If true, the operator stops changing and repairing the cluster. Backups go on, but none expires.
                type: boolean
              pod:
                description: More containers, volumes and flags for the member pods, and their user.
                type: object
                properties:
                  containers:
                    description: More containers, as in a pod spec. A pod gets client traffic only while they are ready.
                    type: array
                    maxItems: 8
                    items:
                      type: object
                      properties:
                        name:
                          description: A name that the operator does not use.
                          x-kubernetes-int-or-string: true
                      x-kubernetes-preserve-unknown-fields: true
                  flags:
                    description: More flags for kv-node, such as --tls-min-version=TLS1.3. Flags that the operator sets, or that endanger the data, are refused.
                    type: array
                    maxItems: 32
                    items:
                      type: string
                      maxLength: 1024
                      pattern: "^--[a-z][-a-z0-9]*(=.*)?$"
                  initContainers:
                    description: "Init containers and native sidecars, as in a pod spec. They run before the operator's own."
                    type: array
                    maxItems: 8
                    items:
                      type: object
                      properties:
                        name:
                          description: A name that the operator does not use.
                          x-kubernetes-int-or-string: true
                      x-kubernetes-preserve-unknown-fields: true
                  securityContext:
                    description: "Security context of the members, the archiver and all Jobs, as in a pod spec. It replaces the default user, group and fsGroup of 65532. Set it to {} where the platform assigns them, as OpenShift does."
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  volumeMounts:
                    description: More volume mounts of the kv-node container, as in a container spec.
                    type: array
                    maxItems: 16
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                  volumes:
                    description: More volumes, as in a pod spec.
                    type: array
                    maxItems: 16
                    items:
                      type: object
                      properties:
                        name:
                          description: A name that the operator does not use.
                          x-kubernetes-int-or-string: true
                      x-kubernetes-preserve-unknown-fields: true
              podMetadata:
                description: Extra labels and annotations for the member pods.
                type: object
                properties:
                  annotations:
                    description: Annotations to add to the member pods, in addition to those the operator sets.
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
                  labels:
                    description: Labels to add to the member pods, in addition to those the operator sets.
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
              preferredLeaderZones:
                description: Zones in which the leader should run. Any member can still be elected. A change restarts no pod.
                type: array
                maxItems: 16
                items:
                  type: string
              prefixQuotas:
                description: Limits on the size of key prefixes, such as one for each tenant. Changing them restarts no member.
                type: array
                maxItems: 256
                items:
                  type: object
                  required:
                  - prefix
                  - size
                  properties:
                    historySize:
                      description: The same for the revisions that wait for a compaction. Defaults to twice the size.
                      type: string
                      minLength: 2
                      maxLength: 11
                      pattern: "^[1-9][0-9]{0,8}(k|Ki|[MGT]i?)$"
                    mode:
                      description: Enforce refuses writes. Warn only logs and counts them.
                      type: string
                      default: Enforce
                      enum:
                      - Enforce
                      - Warn
                    prefix:
                      description: Prefix of the keys, such as /tenant-a/.
                      type: string
                      minLength: 1
                      maxLength: 200
                    size:
                      description: Size of the present keys and values from which the prefix gets no new keys. A whole number with a unit, such as 500Mi.
                      type: string
                      minLength: 2
                      maxLength: 11
                      pattern: "^[1-9][0-9]{0,8}(k|Ki|[MGT]i?)$"
                  x-kubernetes-validations:
                  - message: "a prefix in spec.prefixQuotas must end with one of / : . _ - and be printable ASCII, without spaces or wildcards"
                    rule: "self.prefix.matches('^[!-)+-~]*[/:._-]$')"
                x-kubernetes-list-map-keys:
                - prefix
                x-kubernetes-list-type: map
              repair:
                description: Settings of the automatic replacement of members.
                type: object
                properties:
                  moveAfterSeconds:
                    description: Seconds that a quorum of the members must share a node or zone before the operator moves one of them. Defaults to 600.
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 31536000
                  nodeTimeoutSeconds:
                    description: Seconds that a member must be unhealthy on a Kubernetes node that is down before the operator replaces it. Defaults to 600.
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 31536000
              replicas:
                description: "Number of voting members. Use an odd number: four members tolerate no more failures than three."
                type: integer
                format: int32
                default: 3
                minimum: 1
                maximum: 9
              resources:
                description: CPU and memory requests and limits of each member.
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
              rolloutWindows:
                description: Times at which a rolling restart may begin. One that has begun is finished, and repairs never wait. If unset, it begins at once.
                type: array
                maxItems: 8
                items:
                  type: object
                  required:
                  - duration
                  - schedule
                  properties:
                    duration:
                      description: How long it stays open, such as 90m or 4h.
                      type: string
                      minLength: 2
                      maxLength: 7
                      pattern: "^[1-9][0-9]{0,5}[mhdw]$"
                    schedule:
                      description: "When the window opens, in cron format: minute, hour, day of month, month, day of week."
                      type: string
                      minLength: 9
                      maxLength: 100
                    timeZone:
                      description: Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.
                      type: string
                      minLength: 1
                      maxLength: 64
                  x-kubernetes-validations:
                  - message: "the schedule of a rollout window must be a cron expression with five fields, such as '0 2 * * SAT'"
                    rule: "self.schedule.matches('^ *([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?(,([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?)* +([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|1[0-2]|[A-Za-z]{3})(-(0?[1-9]|1[0-2]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|1[0-2]|[A-Za-z]{3})(-(0?[1-9]|1[0-2]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?)* +([*]|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?(,([*]|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?)* *$')"
              scheduling:
                description: Controls which nodes and zones the member pods run in.
                type: object
                properties:
                  affinity:
                    description: Affinity of the member pods, as in a pod spec. If set, nodeSpread is ignored.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  nodeSelector:
                    description: Node selector of the member pods.
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
                  nodeSpread:
                    description: Places members on different nodes. Required enforces this, Preferred does it where possible, and Off disables it.
                    type: string
                    default: Preferred
                    enum:
                    - Preferred
                    - Required
                    - "Off"
                  priorityClassName:
                    description: Name of the PriorityClass of the member pods.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  serviceAccountName:
                    description: Name of the ServiceAccount of the member pods. Members do not call the Kubernetes API, but they need an account with workload identity to restore from a bucket without a credentials Secret.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  tolerations:
                    description: Tolerations of the member pods.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                          format: int64
                        value:
                          type: string
                  zoneSpread:
                    description: Spreads members evenly across zones. Required enforces this, Preferred does it where possible, and Off disables it.
                    type: string
                    default: Preferred
                    enum:
                    - Preferred
                    - Required
                    - "Off"
              snapshots:
                description: Takes snapshots on a schedule. Each run creates a KvSnapshot.
                type: object
                required:
                - destination
                - schedule
                properties:
                  copyTo:
                    description: A second destination, which gets a copy of each scheduled snapshot. Retention applies to the copies separately.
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
                  deadline:
                    description: Time limit for each snapshot, such as 90m, 2h or 1d. The snapshot may wait this long to start, and then run this long. By default, it has 1h to start, and then as long as its size needs.
                    type: string
                    minLength: 2
                    maxLength: 8
                    pattern: "^[1-9][0-9]{0,5}[mhdw]$"
                  destination:
                    description: Where to store scheduled snapshots. Set one of persistentVolumeClaim, s3, gcs and azure.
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
                  immediate:
                    description: If true, the first snapshot is taken immediately instead of at the first scheduled time.
                    type: boolean
                  importExisting:
                    description: "If true, the operator creates a KvSnapshot for each file in this cluster's folder that has none. Retention then also deletes the scheduled snapshots of the cluster that this one was restored from."
                    type: boolean
                  resources:
                    description: "Requests and limits of the cluster's snapshot Jobs. Defaults to the members' CPU and memory limits, with requests of 100m and 128Mi. Taking a snapshot gets at most 2Gi."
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
                  retention:
                    description: How long to keep scheduled snapshots. A successful snapshot is deleted once neither keepLast nor keepFor covers it, but the newest is always kept. If unset, they are kept forever.
                    type: object
                    properties:
                      keepFor:
                        description: Keep each successful snapshot for at least this long, such as 12h, 30d or 4w.
                        type: string
                        minLength: 2
                        maxLength: 8
                        pattern: "^[1-9][0-9]{0,5}[mhdw]$"
                      keepLast:
                        description: Keep at least this many of the most recent successful snapshots.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 1000
                    x-kubernetes-validations:
                    - message: set spec.snapshots.retention.keepLast or spec.snapshots.retention.keepFor, or both
                      rule: "has(self.keepLast) || has(self.keepFor)"
                  schedule:
                    description: "When to take snapshots, in cron format: minute, hour, day of month, month, day of week."
                    type: string
                    minLength: 9
                    maxLength: 100
                  serviceAccountName:
                    description: "Service account of the cluster's snapshot Jobs. Defaults to spec.scheduling.serviceAccountName."
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  suspend:
                    description: If true, no scheduled snapshots are taken. If runs were missed, one snapshot is taken when the schedule resumes.
                    type: boolean
                  timeZone:
                    description: Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.
                    type: string
                    minLength: 1
                    maxLength: 64
                    pattern: "^[A-Za-z][-A-Za-z0-9_+/]*$"
                x-kubernetes-validations:
                - message: "spec.snapshots.schedule must be a cron expression with five fields (minute, hour, day of month, month, day of week), such as '0 3 * * *'"
                  rule: "self.schedule.matches('^ *([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?(,([*]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]?)?)* +([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?(,([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]?)?)* +([*]|(0?[1-9]|1[0-2]|[A-Za-z]{3})(-(0?[1-9]|1[0-2]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?(,([*]|(0?[1-9]|1[0-2]|[A-Za-z]{3})(-(0?[1-9]|1[0-2]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?)* +([*]|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?(,([*]|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)(/[1-9][0-9]?)?)* *$')"
                - message: "spec.snapshots.copyTo cannot set compression or encryption: a copy has the same bytes as its original"
                  rule: "!has(self.copyTo) || !(has(self.copyTo.compression) || has(self.copyTo.encryption))"
              standby:
                description: "Makes a new cluster a standby, which follows another cluster's archive and serves no clients. Only a KvRestore promotes it. This field never stops a cluster that serves, unless a standby has replaced it."
                type: object
                required:
                - destination
                properties:
                  cluster:
                    description: "Name of the source. Defaults to this cluster's name."
                    type: string
                    minLength: 1
                    maxLength: 40
                    pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
                  destination:
                    description: "The destination of the source's archive. To follow it, the credentials need only list and read. To stop the source after a promotion, they must also write below replaced/."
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
                  identitySecret:
                    description: Name of the Secret whose key identity holds the private key of an encrypted archive. Defaults to CLUSTER-backup-identity.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  leaseWaitSeconds:
                    description: After a switchover, each lease lasts at least this long, so that its client can move. A renewal returns it to its own TTL. Defaults to 300.
                    type: integer
                    format: int32
                    minimum: 0
                    maximum: 86400
                  namespace:
                    description: "Namespace of the source. Defaults to this cluster's namespace."
                    type: string
                    minLength: 1
                    maxLength: 63
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  serviceAccountName:
                    description: "Service account of the standby's pod. Defaults to that of the snapshot Jobs."
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  setAside:
                    description: ID of the cluster that gives way to the standby. Its volumes are kept. That is this cluster itself, once it is replaced or hibernated, or a deleted cluster of this name. It can also be the source whose data the standby holds, so that the standby begins again on a new volume.
                    type: string
                    minLength: 1
                    maxLength: 16
                    pattern: "^[1-9a-f][0-9a-f]*$"
                  timeline:
                    description: The timeline to begin with. Defaults to the newest. Naming a later one than the standby has replaces its data, once the new data is on its volume.
                    type: integer
                    format: int32
                    minimum: 1
              storage:
                description: Persistent storage. Each member gets its own PersistentVolumeClaim.
                type: object
                default:
                  size: "1Gi"
                  retention:
                    whenScaled: Delete
                    whenDeleted: Retain
                properties:
                  log:
                    description: Gives each member a second volume for its write-ahead log. Cannot be added or removed later.
                    type: object
                    properties:
                      size:
                        description: Size of each log volume. You can increase it later if the StorageClass allows volume expansion.
                        type: string
                        default: "2Gi"
                        minLength: 1
                        maxLength: 20
                        pattern: "^(0*[1-9][0-9]*(\\.[0-9]+)?|0+\\.[0-9]*[1-9][0-9]*)(Ki|Mi|Gi|Ti|k|M|G|T)?$"
                      storageClassName:
                        description: StorageClass of new log volumes. Defaults to spec.storage.storageClassName.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                    x-kubernetes-validations:
                    - message: spec.storage.log.size must be at least 1Gi
                      rule: "quantity(self.size).compareTo(quantity('1Gi')) >= 0"
                  quota:
                    description: Database size at which the cluster starts to reject writes, such as 2Gi. Defaults to 75% of the volume size, up to 32Gi.
                    type: string
                    minLength: 1
                    maxLength: 20
                    pattern: "^(0*[1-9][0-9]*(\\.[0-9]+)?|0+\\.[0-9]*[1-9][0-9]*)(Ki|Mi|Gi|Ti|k|M|G|T)?$"
                  resumeFrom:
                    description: "What a new cluster does with the volumes that already have its members' names. A cluster ID resumes that cluster. Copy starts a cluster with a new ID from the most recent volume. None leaves the volumes unused, and starts empty or from spec.bootstrap, even beside the backups of an earlier cluster. If unset, the cluster uses the volumes when the choice is clear. Ignored after the cluster has formed."
                    type: string
                    minLength: 1
                    maxLength: 16
                    pattern: "^(None|Copy|[1-9a-f][0-9a-f]{0,15})$"
                  retention:
                    description: Whether to delete or keep PersistentVolumeClaims that are no longer needed.
                    type: object
                    default:
                      whenScaled: Delete
                      whenDeleted: Retain
                    properties:
                      whenDeleted:
                        description: Whether to delete or keep the PersistentVolumeClaims when the KvCluster is deleted.
                        type: string
                        default: Retain
                        enum:
                        - Delete
                        - Retain
                      whenScaled:
                        description: "Whether to delete or keep a member's PersistentVolumeClaim when a scale-down removes the member."
                        type: string
                        default: Delete
                        enum:
                        - Delete
                        - Retain
                  size:
                    description: "Size of each member's volume, such as 10Gi. You can increase it later if the StorageClass allows volume expansion."
                    type: string
                    default: "1Gi"
                    minLength: 1
                    maxLength: 20
                    pattern: "^(0*[1-9][0-9]*(\\.[0-9]+)?|0+\\.[0-9]*[1-9][0-9]*)(Ki|Mi|Gi|Ti|k|M|G|T)?$"
                  storageClassName:
                    description: StorageClass of the volumes. If unset, the default StorageClass is used. Cannot be changed after the first member has formed or joined the cluster.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                x-kubernetes-validations:
                - message: spec.storage.size needs a unit, as in 10Gi
                  rule: "self.size == oldSelf.size || !self.size.matches('[0-9]$')"
                - message: spec.storage.quota needs a unit, as in 2Gi
                  rule: "!has(self.quota) || (has(oldSelf.quota) && self.quota == oldSelf.quota) || !self.quota.matches('^[0-9]{1,7}([.][0-9]+)?$')"
                - message: spec.storage.quota cannot be larger than spec.storage.size
                  rule: "!has(self.quota) || quantity(self.quota).compareTo(quantity(self.size)) <= 0"
                - message: spec.storage.log cannot be added to or removed from an existing cluster
                  rule: has(self.log) == has(oldSelf.log)
              tls:
                description: "TLS for client and peer connections. By default, a new cluster requires certificates from the operator's CA on both ports. It can be turned on, turned off and changed while the cluster serves."
                type: object
                properties:
                  client:
                    description: TLS for client connections. If unset, the port stays as it is, and a new cluster gets TLS.
                    type: object
                    properties:
                      allowPlainText:
                        description: If true, the client port accepts plain text too, from any client. Use it while clients move to TLS.
                        type: boolean
                      enabled:
                        description: If false, the client port uses only plain text, and the other fields have no effect.
                        type: boolean
                      extraNames:
                        description: Extra DNS names and IP addresses to include in the server certificate.
                        type: array
                        maxItems: 32
                        items:
                          type: string
                          maxLength: 253
                          pattern: "^((\\*\\.)?[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?(\\.[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?)*|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$"
                      issuer:
                        description: "Source of the certificates: the operator's own CA (Operator), a Secret that you provide (Secret), or cert-manager (CertManager)."
                        type: string
                        default: Operator
                        enum:
                        - Operator
                        - Secret
                        - CertManager
                      issuerRef:
                        description: The cert-manager issuer that signs the certificates. Required if issuer is CertManager.
                        type: object
                        required:
                        - name
                        properties:
                          kind:
                            description: "Kind of the issuer: Issuer (in the same namespace) or ClusterIssuer (cluster-wide)."
                            type: string
                            default: Issuer
                            enum:
                            - Issuer
                            - ClusterIssuer
                          name:
                            description: Name of the cert-manager Issuer or ClusterIssuer.
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      operatorUser:
                        description: User whose certificate the operator connects with. It gets a Secret like those in users. If unset, the operator uses the server certificate.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      requireClientCertificate:
                        description: If true, clients must present a certificate signed by the same CA as the server certificate. If unset, it stays as it is. When the port first gets TLS, it is true unless spec.auth.enabled is true.
                        type: boolean
                      secretName:
                        description: Name of a Secret with tls.crt, tls.key and ca.crt. Required if issuer is Secret.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      snapshotUser:
                        description: User whose certificate snapshot Jobs connect with. It gets a Secret like those in users. If unset, Jobs use CLUSTER-user-tls, or the server certificate if issuer is Secret.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      users:
                        description: "Users that get their own client certificate, in the Secret CLUSTER-user-USER-tls. The common name is the user's name. If issuer is Secret, you create these Secrets yourself."
                        type: array
                        maxItems: 32
                        items:
                          type: string
                          maxLength: 63
                          pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  peer:
                    description: Mutual TLS between members. If unset, the port stays as it is, and a new cluster gets TLS.
                    type: object
                    properties:
                      allowedHosts:
                        description: "DNS names and IP addresses of etcd members, for a move from or to etcd. The peer port accepts certificates for these hosts as well as the members' own. Changing the list restarts the members one at a time."
                        type: array
                        maxItems: 32
                        items:
                          type: string
                          maxLength: 253
                          pattern: "^((\\*\\.)?[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?(\\.[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?)*|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$"
                      enabled:
                        description: If false, the peer port uses only plain text, and the other fields have no effect.
                        type: boolean
                      issuer:
                        description: "Source of the certificates: the operator's own CA (Operator), a Secret that you provide (Secret), or cert-manager (CertManager)."
                        type: string
                        default: Operator
                        enum:
                        - Operator
                        - Secret
                        - CertManager
                      issuerRef:
                        description: The cert-manager issuer that signs the certificates. Required if issuer is CertManager.
                        type: object
                        required:
                        - name
                        properties:
                          kind:
                            description: "Kind of the issuer: Issuer (in the same namespace) or ClusterIssuer (cluster-wide)."
                            type: string
                            default: Issuer
                            enum:
                            - Issuer
                            - ClusterIssuer
                          name:
                            description: Name of the cert-manager Issuer or ClusterIssuer.
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                      secretName:
                        description: Name of a Secret with tls.crt, tls.key and ca.crt. Required if issuer is Secret.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                x-kubernetes-validations:
                - message: spec.tls.client.secretName is required when spec.tls.client.issuer is Secret
                  rule: "!has(self.client) || self.client.issuer != 'Secret' || has(self.client.secretName)"
                - message: spec.tls.peer.secretName is required when spec.tls.peer.issuer is Secret
                  rule: "!has(self.peer) || self.peer.issuer != 'Secret' || has(self.peer.secretName)"
                - message: spec.tls.client.issuerRef is required when spec.tls.client.issuer is CertManager
                  rule: "!has(self.client) || self.client.issuer != 'CertManager' || has(self.client.issuerRef)"
                - message: spec.tls.peer.issuerRef is required when spec.tls.peer.issuer is CertManager
                  rule: "!has(self.peer) || self.peer.issuer != 'CertManager' || has(self.peer.issuerRef)"
              tlsProtection:
                description: If true, the API server refuses a change that turns off TLS on a port, allows plain text, stops requiring client certificates, or removes this field. To make such a change, first set it to false.
                type: boolean
              upgrade:
                description: "Settings of the snapshot that the operator takes before it changes the members' version."
                type: object
                properties:
                  destination:
                    description: Where to store the pre-upgrade snapshot. Defaults to spec.snapshots.destination.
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
                    description: "Requests and limits of the pre-upgrade snapshot's Jobs. Defaults to spec.snapshots.resources."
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
                  snapshotBefore:
                    description: If true, the operator takes and verifies a snapshot before it changes the version of any member. If no destination is set here or in spec.snapshots, the snapshot is skipped.
                    type: boolean
                    default: true
              version:
                description: "Release of kv-node to run, such as 11.0.0, or the etcd version that it reports, such as 3.7.1. It is used as the tag of the image repository configured in the operator. If unset, a new cluster gets the operator's default version and an existing cluster keeps its version."
                type: string
                minLength: 1
                maxLength: 64
                pattern: "^[0-9]+\\.[0-9]+\\.[0-9]+([-+][0-9A-Za-z.-]+)?$"
            x-kubernetes-validations:
            - message: "spec.image and spec.version cannot both be set: the image already determines the version"
              rule: "!(has(self.image) && has(self.version))"
            - message: "spec.tlsProtection cannot be removed while it is true: check that the manifest is complete, or set it to false"
              rule: "!has(oldSelf.tlsProtection) || !oldSelf.tlsProtection || has(self.tlsProtection)"
            - message: spec.archive needs a destination, unless spec.snapshots has one
              rule: "!has(self.archive) || has(self.archive.destination) || has(self.snapshots)"
            - message: "spec.prefixQuotas cannot be nested: no prefix may begin with another"
              rule: "!has(self.prefixQuotas) || self.prefixQuotas.all(a, self.prefixQuotas.exists_one(b, b.prefix.startsWith(a.prefix)))"
            - message: spec.standby and spec.bootstrap cannot both be set
              rule: "!(has(self.standby) && has(self.bootstrap))"
          status:
            type: object
            default:
              observedGeneration: 0
            properties:
              adoption:
                description: Progress of adopting the etcd cluster given in spec.bootstrap.fromEtcd.
                type: object
                properties:
                  adoptedAt:
                    description: Time when the adoption finished, with no original member left. After that, the operator no longer contacts spec.bootstrap.fromEtcd.endpoints.
                    type: string
                    format: date-time
                  foreignMembers:
                    description: Members that the operator does not manage, such as the original etcd members.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      required:
                      - id
                      properties:
                        healthy:
                          description: "True if the member passes the operator's health check."
                          type: boolean
                        id:
                          description: Member ID, in hexadecimal.
                          type: string
                        name:
                          description: "Name of the member in etcd's member list."
                          type: string
                        peerUrl:
                          description: Peer URL of the member.
                          type: string
                        role:
                          description: "Raft role of the member: Leader, Voter or Learner."
                          type: string
                        version:
                          description: Version of etcd that the member reports.
                          type: string
                    x-kubernetes-list-map-keys:
                    - id
                    x-kubernetes-list-type: map
                  namespaceOnly:
                    description: True if etcd must be in this namespace, unless the operator is given adoption ranges.
                    type: boolean
                  obstacles:
                    description: Everything that blocks the adoption, with what to do. It is also filled while spec.paused is true.
                    type: array
                    maxItems: 32
                    items:
                      type: string
                  phase:
                    description: "Phase of the adoption: Joining, AwaitingFinalize, Finalizing or Adopted."
                    type: string
              archive:
                description: State of the archive in spec.archive.
                type: object
                properties:
                  destination:
                    description: The destination that this status is about.
                    type: string
                  dryRun:
                    description: Only the operator of release 10.6.0 uses this field.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  earlierLife:
                    description: Set if this cluster began empty although the archive holds the writes of an earlier cluster with its name. This is the timeline with the newest of those writes.
                    type: object
                    properties:
                      clusterId:
                        description: ID of the cluster that wrote it, in hexadecimal.
                        type: string
                      from:
                        description: The first whole second that can be restored. Unset if there is none, or if the identity Secret lacks the key.
                        type: string
                        format: date-time
                      fromRevision:
                        description: The first revision that can be restored.
                        type: integer
                        format: int64
                      timeline:
                        description: Number of the timeline.
                        type: integer
                        format: int32
                      until:
                        description: The last moment that can be restored.
                        type: string
                        format: date-time
                      untilRevision:
                        description: Revision at that moment.
                        type: integer
                        format: int64
                  earlierTimelines:
                    description: The earlier timelines that can be restored, the oldest first.
                    type: array
                    maxItems: 16
                    items:
                      type: object
                      properties:
                        clusterId:
                          description: ID of the cluster that wrote it, in hexadecimal.
                          type: string
                        from:
                          description: The first whole second that can be restored. Unset if there is none, or if the identity Secret lacks the key.
                          type: string
                          format: date-time
                        fromRevision:
                          description: The first revision that can be restored.
                          type: integer
                          format: int64
                        timeline:
                          description: Number of the timeline.
                          type: integer
                          format: int32
                        until:
                          description: The last moment that can be restored.
                          type: string
                          format: date-time
                        untilRevision:
                          description: Revision at that moment.
                          type: integer
                          format: int64
                  from:
                    description: The first whole second of that timeline that can be restored. Unset while there is none.
                    type: string
                    format: date-time
                  fromRevision:
                    description: The first revision that can be restored.
                    type: integer
                    format: int64
                  gapEndedAt:
                    description: Time when archiving went on after the last gap.
                    type: string
                    format: date-time
                  oldKeys:
                    description: The keys that were removed from the recipients, but that older moments still need.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        missing:
                          description: True if the identity Secret exists, but none of its keys opens some of those backups.
                          type: boolean
                        neededUntil:
                          description: Time when retention is expected to delete the last backup for this key. Unset if that is not known, as for a snapshot that only you delete. Keep the private key until this entry is gone.
                          type: string
                          format: date-time
                        recipient:
                          description: The public key.
                          type: string
                  replaced:
                    description: Whether the archive says that a standby has taken over. If so, the archiver deletes nothing. Unset until the archiver has looked.
                    type: boolean
                  replacedAt:
                    description: Time when the operator first saw that.
                    type: string
                    format: date-time
                  replacedBy:
                    description: ID of the cluster that has taken over, if its mark proves that. This cluster then stops.
                    type: string
                  reportedSettings:
                    description: Hash of the destination, recipients and credentials with which the archiver last reported.
                    type: string
                  takenOverFrom:
                    description: The cluster that this one has replaced when it was promoted. Unset if there is none, or if an earlier release made the promotion.
                    type: object
                    properties:
                      archive:
                        description: "URL of that cluster's archive, which has the moments before the promotion."
                        type: string
                      clusterId:
                        description: ID of the replaced cluster, in hexadecimal.
                        type: string
                      revision:
                        description: The last revision of the replaced cluster that this cluster has taken over.
                        type: integer
                        format: int64
                      timeline:
                        description: The timeline of that archive that this cluster continues.
                        type: integer
                        format: int32
                  timeline:
                    description: Number of the timeline that is being archived. Earlier timelines may reach further back.
                    type: integer
                    format: int32
                  trialJob:
                    description: Name of the Job of the trial restore in progress.
                    type: string
                  trialSettings:
                    description: Hash of the destination, recipients and Secrets that the ArchiveVerified condition is about.
                    type: string
                  triedAt:
                    description: Time when the last trial restore ended, with whatever result.
                    type: string
                    format: date-time
                  until:
                    description: The last moment that can be restored. It is updated about twice a minute, or less often in a large fleet.
                    type: string
                    format: date-time
                  untilRevision:
                    description: Revision at that moment.
                    type: integer
                    format: int64
                  verifiedAt:
                    description: "Time when a trial restore last had the cluster's hash."
                    type: string
                    format: date-time
                  verifiedTimeline:
                    description: The timeline of that trial restore.
                    type: integer
                    format: int32
              attention:
                description: "How soon a person must act, as the worst problem says: Now, Today or Soon. None without a problem."
                type: string
              auth:
                description: State of spec.auth.enabled and of the KvUsers. Unset if the cluster has never had either.
                type: object
                properties:
                  authority:
                    description: Fingerprint of the CA bundle that their Secrets have. A CA rotation waits for it.
                    type: string
                  enabled:
                    description: Whether authentication was on when the operator last finished with the users.
                    type: boolean
                  managed:
                    description: True once spec.auth.enabled has been set. The operator then keeps using its generated logins.
                    type: boolean
                  message:
                    description: What keeps the operator from applying spec.auth.enabled, the KvUsers or a revocation.
                    type: string
                  rootLogin:
                    description: Applied if root has the password in the Secret NAME-root-login. Otherwise a fingerprint of that Secret, which the operator applies once it changes.
                    type: string
                  users:
                    description: Number of KvUsers of this cluster.
                    type: integer
                    format: int32
              authorityRotation:
                description: Current step of a CA rotation. Absent if no rotation is in progress.
                type: string
              authorityRotationOverride:
                description: The value of the annotation kvoperator.io/refuse-clients that lets the CA rotation go on. Set only while the rotation waits for clients.
                type: string
              backup:
                description: "What holds the restorable data: Archive, Snapshot or Standby. None if there is no backup."
                type: string
              certificatesExpireAt:
                description: "Earliest expiry time of the cluster's certificates."
                type: string
                format: date-time
              clusterId:
                description: Cluster ID, in hexadecimal. It is set when the cluster forms, and changes only if the cluster is recovered from a snapshot, its archive or copied volumes.
                type: string
              compactedAt:
                description: Time when the operator last tried to compact the key history because a database was full.
                type: string
                format: date-time
              compactedRevision:
                description: Revision of the store at that time.
                type: integer
                format: int64
              conditions:
                description: Conditions of the cluster, such as Available, Ready, Progressing and Degraded.
                type: array
                maxItems: 32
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
              copiedAt:
                description: Time when the cluster started from copied volumes, with a new ID.
                type: string
                format: date-time
              dataVersion:
                description: Lowest storage version that the members report. Empty if no member has reported one.
                type: string
              defaultQuota:
                description: Storage quota in bytes that applies if spec.storage.quota is unset. It increases only after all volumes have been expanded.
                type: integer
                format: int64
              failedRollout:
                description: Why the members do not get the settings in the spec. Absent unless those have failed.
                type: object
                properties:
                  at:
                    description: Time of the last failure. Absent while the template is tried again.
                    type: string
                    format: date-time
                  attempts:
                    description: Number of times that a member has failed with it.
                    type: integer
                    format: int32
                  confirmed:
                    description: True if the member has served again with its old settings.
                    type: boolean
                  error:
                    description: The error.
                    type: string
                  member:
                    description: The member that failed with it. Absent if a check found the error before the rollout.
                    type: string
                  showsInCheck:
                    description: True if a Job can tell whether the error persists, without stopping a member.
                    type: boolean
                  template:
                    description: Hash of the pod template that failed.
                    type: string
              hibernation:
                description: Progress of spec.hibernated. Absent while the cluster is awake.
                type: object
                properties:
                  since:
                    description: Time when that step began.
                    type: string
                    format: date-time
                  snapshot:
                    description: Name of the KvSnapshot that was taken before the members stopped. Absent if none was taken.
                    type: string
                  step:
                    description: "Current step: TakingSnapshot, Stopping, Asleep or Waking."
                    type: string
              image:
                description: "Image that the members run. If the spec sets neither image nor version, the operator keeps using this image. Changing the operator's default version therefore does not restart the members."
                type: string
              lastRecovery:
                description: The most recent finished restore in place or recovery from quorum loss.
                type: object
                properties:
                  endedAt:
                    description: Time when the recovery ended.
                    type: string
                    format: date-time
                  newRevision:
                    description: "The revision with which the restored cluster begins, if the members' image can set it."
                    type: integer
                    format: int64
                  number:
                    description: "Sequence number of the recovery. The cluster's first recovery is 1."
                    type: integer
                    format: int32
                  outcome:
                    description: Result of the recovery.
                    type: string
                  request:
                    description: What requested the recovery, as kvr/NAME.
                    type: string
                  restoreUid:
                    description: UID of the KvRestore.
                    type: string
                  restored:
                    description: "True if the cluster's data was replaced."
                    type: boolean
                  startedAt:
                    description: Time when the recovery started.
                    type: string
                    format: date-time
              leader:
                description: Name of the member that is currently the leader.
                type: string
              members:
                description: State of each member that the operator manages.
                type: array
                maxItems: 32
                items:
                  type: object
                  required:
                  - name
                  properties:
                    alarms:
                      description: Active alarms for this member (NoSpace or Corrupt), as reported by a healthy member.
                      type: array
                      maxItems: 4
                      items:
                        type: string
                    cause:
                      description: "Why the member is being replaced: BadData, Outvoted, Unhealthy, JoinAborted or Placement."
                      type: string
                    checkedAt:
                      description: "Time since which the member's files and its hash have passed a complete check. Updated hourly."
                      type: string
                      format: date-time
                    damagedFile:
                      description: The file, wal or database, that is damaged or gone. The member serves, but may not start again.
                      type: string
                    dbSize:
                      description: Approximate size of the database file, in bytes. Updated when it changes by more than 10%.
                      type: integer
                      format: int64
                    dbSizeInUse:
                      description: Approximate number of bytes in use in the database file. Updated when it changes by more than 10%.
                      type: integer
                      format: int64
                    defragmentedAt:
                      description: Time when the operator last defragmented the member.
                      type: string
                      format: date-time
                    failingSince:
                      description: Time since which the member has not served although its pod is on a node that is up.
                      type: string
                      format: date-time
                    healthy:
                      description: "True if the member is a voter and passes the operator's health check."
                      type: boolean
                    id:
                      description: Member ID, in hexadecimal.
                      type: string
                    lag:
                      description: Approximate number of log entries that the member has yet to apply. Absent up to 1,000.
                      type: integer
                      format: int64
                    name:
                      description: Name of the member and of its pod.
                      type: string
                    node:
                      description: "Kubernetes node that the member's pod runs on."
                      type: string
                    phase:
                      description: "Lifecycle phase of the member: Joining, Ready, Leaving or Replacing."
                      type: string
                    raftIndex:
                      description: The last log entry that the member knows to be committed. Present only without a quorum.
                      type: integer
                      format: int64
                    reason:
                      description: Why the member entered its current phase.
                      type: string
                    release:
                      description: kv-node release that the member last reported.
                      type: string
                    repairedAt:
                      description: Time when the member last found its database or log damaged and repaired it.
                      type: string
                      format: date-time
                    restartedAt:
                      description: Time when the operator last restarted the member.
                      type: string
                      format: date-time
                    restarts:
                      description: Number of times the operator has restarted the member since it was last healthy.
                      type: integer
                      format: int32
                    role:
                      description: "Raft role of the member: Leader, Voter, Learner or None."
                      type: string
                    rolledTo:
                      description: Hash of the pod template that a rollout has given to this member.
                      type: string
                    seed:
                      description: True if the cluster was bootstrapped from this member.
                      type: boolean
                    served:
                      description: Hash of the pod template with which the member last served, and with which it returns.
                      type: string
                    silentSince:
                      description: Time when the member stopped serving requests. Unset while it is healthy.
                      type: string
                      format: date-time
                    since:
                      description: Time when the member entered its current phase.
                      type: string
                      format: date-time
                    version:
                      description: etcd version that the member last reported.
                      type: string
                    zone:
                      description: "Zone that the member's pod runs in, if known."
                      type: string
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              membersBeforeRoll:
                description: Pod template hash and member list, recorded at each restart of a rolling update. The operator uses them to detect unexpected membership changes.
                type: string
              message:
                description: What the operator is doing or waiting for. If it is idle, the worst problem, if any.
                type: string
              moveFailedAt:
                description: Time when the operator last cancelled a move of a member to another node.
                type: string
                format: date-time
              nextMember:
                description: Number that the next new member gets in its name. Numbers are never reused.
                type: integer
                format: int32
              observedAt:
                description: Time when the operator last confirmed this status. It is renewed every five minutes, so an older time means that the status may be out of date.
                type: string
                format: date-time
              observedGeneration:
                description: The metadata.generation that this status is based on.
                type: integer
                format: int64
              observedUid:
                description: The metadata.uid that this status was written for. A status with another UID is discarded.
                type: string
              oldVolumes:
                description: The volumes that restores have set aside, the newest first. They are kept until you delete them.
                type: array
                maxItems: 32
                items:
                  type: object
                  properties:
                    name:
                      description: Name of the PersistentVolumeClaim.
                      type: string
                    recovery:
                      description: Number of the recovery that set it aside. It is 0 if the volume never served this cluster.
                      type: integer
                      format: int32
                    size:
                      description: Size of the volume, in bytes.
                      type: integer
                      format: int64
              operation:
                description: The operation in progress, if any.
                type: object
                properties:
                  member:
                    description: Not currently set by the operator.
                    type: string
                  reason:
                    description: Why the operation was started.
                    type: string
                  startedAt:
                    description: Time when the operation started.
                    type: string
                    format: date-time
                  type:
                    description: Type of the operation, such as Scaling, Rolling or Repairing.
                    type: string
              phase:
                description: "One-word summary of the cluster's state, such as Running. See conditions for details."
                type: string
              problems:
                description: All that is wrong, the worst first. Absent if no person has to act.
                type: array
                maxItems: 16
                items:
                  type: object
                  properties:
                    advice:
                      description: What a person should do about it.
                      type: string
                    message:
                      description: What is wrong, and its cause.
                      type: string
                    reason:
                      description: "The kind of problem, such as MemberDown. The manual's troubleshooting page explains each reason."
                      type: string
                    urgency:
                      description: "How soon a person must act: Now, Today or Soon."
                      type: string
              quorumLostSince:
                description: Time when the cluster lost quorum. Unset while it has quorum.
                type: string
                format: date-time
              readyReplicas:
                description: Number of voting members that are healthy and ready.
                type: integer
                format: int32
              recoverRequest:
                description: Only the operator of release 10.6.0 uses this field.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              recovery:
                description: The restore in place or recovery from quorum loss that is changing the cluster, if any.
                type: object
                properties:
                  firstMember:
                    description: Number of the first member created after the recovery started. Members with lower numbers existed before it.
                    type: integer
                    format: int32
                  member:
                    description: Name of the member that starts on the prepared or the old volume.
                    type: string
                  newClusterId:
                    description: ID of the restored cluster, once that serves.
                    type: string
                  newRevision:
                    description: "The revision with which the restored cluster begins, if the members' image can set it."
                    type: integer
                    format: int64
                  number:
                    description: "Sequence number of the recovery. The cluster's first recovery is 1."
                    type: integer
                    format: int32
                  request:
                    description: What requested the recovery, as kvr/NAME.
                    type: string
                  restoreUid:
                    description: UID of the KvRestore.
                    type: string
                  seal:
                    description: "The seal that the standby's data must match in a switchover."
                    type: string
                  snapshot:
                    description: Name of the KvSnapshot that the cluster is rebuilt from.
                    type: string
                  source:
                    description: "Where the data comes from: Survivor, Snapshot, Archive, OldVolumes or Standby."
                    type: string
                  startedAt:
                    description: Time when the recovery started.
                    type: string
                    format: date-time
                  step:
                    description: "Current step of the recovery: Fencing, Forcing, Restarting, Seeding, Clearing or Ending."
                    type: string
                  survivor:
                    description: Name of the surviving member that the cluster is rebuilt from.
                    type: string
              release:
                description: Lowest kv-node release among the members. Unset if a member reports none.
                type: string
              replacingSince:
                description: Time when the operator began to replace a failed member. Unset once the replacement votes.
                type: string
                format: date-time
              replicas:
                description: Number of members, including those that are joining and excluding those that are being removed.
                type: integer
                format: int32
              restorableUntil:
                description: The newest moment that the snapshots or the archive can restore. Unset if there is no backup.
                type: string
                format: date-time
              restoredFrom:
                description: The spec.bootstrap.fromSnapshot that the cluster formed with. It stays if that field is removed.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              revisionLead:
                description: How far the revision is ahead of the one that a restore without a quorum takes from the clock. Such a restore adds it. Usually unset.
                type: integer
                format: int64
              seal:
                description: State of the seal that stops all changes for a switchover.
                type: object
                properties:
                  calledOff:
                    description: IDs of the last seals that were called off. None of them is set again.
                    type: array
                    maxItems: 32
                    items:
                      type: string
                  id:
                    description: ID of the latest seal.
                    type: string
                  message:
                    description: Why the seal was refused, or what delays its step.
                    type: string
                  step:
                    description: State of that seal.
                    type: string
                    enum:
                    - Sealing
                    - Sealed
                    - Lifting
                    - Lifted
                    - Refused
              security:
                description: The settings that protect the cluster, including those that the spec leaves out.
                type: object
                properties:
                  auth:
                    description: The spec.auth that applies.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  networkPolicy:
                    description: The spec.networkPolicy that applies.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  tls:
                    description: The spec.tls that applies. It has no peer while the peer port uses plain text that no spec has asked for.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
              selector:
                description: Label selector for the member pods. Autoscalers read it through the scale subresource.
                type: string
              setAside:
                description: ID of the cluster that last gave way to a standby of this name.
                type: string
              settings:
                description: The settings that the members fall back on. Set once the cluster has formed.
                type: object
                properties:
                  lastValid:
                    description: "The members' settings in the last valid spec, as JSON."
                    type: string
                  observedGeneration:
                    description: The metadata.generation that was last checked.
                    type: integer
                    format: int64
                  refused:
                    description: True while the spec is refused, so that lastValid is in force.
                    type: boolean
                  templates:
                    description: The pod templates that members run, have last served with, or are to get. The oldest is first.
                    type: array
                    maxItems: 72
                    items:
                      type: object
                      properties:
                        hash:
                          description: Hash of the template, as in the annotation of a pod.
                          type: string
                        spec:
                          description: The fields of the spec from which the pod is built, as JSON.
                          type: string
              snapshots:
                description: State of the snapshot schedule in spec.snapshots.
                type: object
                properties:
                  accessChecked:
                    description: "Hashes of the destinations' settings whose access needs no further test."
                    type: array
                    maxItems: 2
                    items:
                      type: string
                  accessReported:
                    description: "Hashes of the destinations' settings for which the conditions show the result of an access test."
                    type: array
                    maxItems: 2
                    items:
                      type: string
                  checkedDestination:
                    description: The destination that the ForeignBackups condition is about.
                    type: string
                  current:
                    description: Name of the KvSnapshot in progress.
                    type: string
                  destinationCheckedAt:
                    description: Time when the destination was last checked for the snapshots of an earlier cluster.
                    type: string
                    format: date-time
                  importedFrom:
                    description: The destination that the SnapshotsImported condition is about.
                    type: string
                  importedUpTo:
                    description: While existing snapshots are imported, the path of the last file that was handled.
                    type: string
                  lastRestoreRun:
                    description: Number of the last recovery for which an extra snapshot was started.
                    type: integer
                    format: int32
                  lastRun:
                    description: Scheduled time of the most recently started snapshot.
                    type: string
                    format: date-time
                  lastRunSettings:
                    description: Hash of the destination, recipients and credentials with which that snapshot was started.
                    type: string
                  lastSuccess:
                    description: Time when the last successful snapshot completed.
                    type: string
                    format: date-time
                  nextRun:
                    description: Time when the next snapshot is due.
                    type: string
                    format: date-time
                  oldKeys:
                    description: The keys that were removed from the recipients, but that existing KvSnapshots still need.
                    type: array
                    maxItems: 32
                    items:
                      type: object
                      properties:
                        missing:
                          description: True if the identity Secret exists, but none of its keys opens some of those backups.
                          type: boolean
                        neededUntil:
                          description: Time when retention is expected to delete the last backup for this key. Unset if that is not known, as for a snapshot that only you delete. Keep the private key until this entry is gone.
                          type: string
                          format: date-time
                        recipient:
                          description: The public key.
                          type: string
                  restoredAt:
                    description: Time when the last restore ended. Earlier snapshots do not count for BackupReady.
                    type: string
                    format: date-time
                  retries:
                    description: How often the last run was repeated with the same settings.
                    type: integer
                    format: int32
                  schedule:
                    description: The last valid spec.snapshots.schedule. It applies while the one in the spec is invalid.
                    type: string
                  since:
                    description: Time when the operator first saw the schedule.
                    type: string
                    format: date-time
                  timeZone:
                    description: The time zone of that schedule.
                    type: string
                  unscheduledRuns:
                    description: Number of snapshots that were started because one had failed or the settings had changed.
                    type: integer
                    format: int32
              standby:
                description: What the standby has replayed. It stays after a promotion, until the source is marked as replaced.
                type: object
                properties:
                  asOf:
                    description: The standby has all writes up to this time. An idle source moves it every six archive intervals.
                    type: string
                    format: date-time
                  authEnabled:
                    description: "Whether the standby's data has authentication enabled."
                    type: boolean
                  restoreUid:
                    description: UID of the KvRestore after which the source is marked as replaced.
                    type: string
                  revision:
                    description: A revision that the standby has replayed. Like asOf, it advances every 30 to 60 seconds.
                    type: integer
                    format: int64
                  seal:
                    description: "ID of the source's seal, while the standby matches it."
                    type: string
                  sourceId:
                    description: ID of the source, in hexadecimal.
                    type: string
                  sourceRelease:
                    description: Release of the source. Unset if its archive names none.
                    type: string
                  timeline:
                    description: The timeline that the standby follows.
                    type: integer
                    format: int32
                  users:
                    description: "Hash of the names and permissions of the source's KvUsers."
                    type: string
                  verifiedAt:
                    description: Time of that comparison.
                    type: string
                    format: date-time
                  verifiedHash:
                    description: That hash.
                    type: integer
                    format: int64
                  verifiedRevision:
                    description: "The last revision at which the standby had the source's hash."
                    type: integer
                    format: int64
              tls:
                description: What the client and peer ports accept. Set once the cluster has formed.
                type: object
                properties:
                  client:
                    description: State of the client port.
                    type: object
                    properties:
                      issuerStep:
                        description: "Step of a change of issuer: Copying, Trusting, Presenting or Leaving. Absent if there is none."
                        type: string
                      mode:
                        description: "What the port accepts: Plain, Tls, or both in the modes PlainPreferred and TlsPreferred."
                        type: string
                  clients:
                    description: Addresses of the clients that the last step of a change or of a CA rotation waits for.
                    type: array
                    maxItems: 16
                    items:
                      type: string
                  peer:
                    description: State of the peer port.
                    type: object
                    properties:
                      issuerStep:
                        description: "Step of a change of issuer: Copying, Trusting, Presenting or Leaving. Absent if there is none."
                        type: string
                      mode:
                        description: "What the port accepts: Plain, Tls, or both in the modes PlainPreferred and TlsPreferred."
                        type: string
                  settings:
                    description: The spec.tls that is in force. It lags behind the spec while TLS is turned off or changes issuer.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
              upgrade:
                description: The version change in progress, if any.
                type: object
                properties:
                  from:
                    description: Release or version that the upgrade started from.
                    type: string
                  to:
                    description: Target release or version.
                    type: string
              upgradeSnapshot:
                description: The pre-upgrade snapshot for the upgrade in progress.
                type: object
                properties:
                  at:
                    description: Time when the snapshot was requested.
                    type: string
                    format: date-time
                  attempt:
                    description: Number of the current attempt, starting at 1.
                    type: integer
                    format: int32
                  from:
                    description: Image that the members were running when the snapshot was requested.
                    type: string
                  name:
                    description: Name of the KvSnapshot.
                    type: string
                  step:
                    description: "State of the pre-upgrade snapshot: Taking, Verified or Skipped."
                    type: string
              version:
                description: etcd version that the members report. If they run different versions, this is the lowest one.
                type: string
        x-kubernetes-validations:
        - message: metadata.name must be at most 40 characters long, because pod and host names are derived from it
          rule: size(self.metadata.name) <= 40
        - message: metadata.name must be a DNS label that starts with a letter, because Service and host names are derived from it
          rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')"
        - message: "spec.storage.storageClassName cannot be changed: existing volumes cannot move to another StorageClass"
          rule: "!has(oldSelf.status) || !has(oldSelf.status.clusterId) || !has(oldSelf.spec) || !has(self.spec) || (has(oldSelf.status.adoption) && !has(oldSelf.status.adoption.adoptedAt) && (!has(oldSelf.status.members) || oldSelf.status.members.all(m, has(m.phase) && m.phase != 'Ready'))) || (has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName) && (!has(self.spec.storage.storageClassName) || self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName))"
        - message: "spec.bootstrap.fromSnapshot cannot be changed: the cluster has already formed"
          rule: "!has(oldSelf.status) || !(has(oldSelf.status.clusterId) || has(oldSelf.status.recovery)) || !has(oldSelf.spec) || !has(oldSelf.spec.bootstrap) || !has(oldSelf.spec.bootstrap.fromSnapshot) || !has(self.spec) || !has(self.spec.bootstrap) || !has(self.spec.bootstrap.fromSnapshot) || self.spec.bootstrap.fromSnapshot == oldSelf.spec.bootstrap.fromSnapshot"
        - message: spec.bootstrap cannot be added to or removed from a cluster unless it has formed from a snapshot
          rule: "(has(self.spec) && has(self.spec.bootstrap) && has(self.spec.bootstrap.fromSnapshot)) == (has(oldSelf.spec) && has(oldSelf.spec.bootstrap) && has(oldSelf.spec.bootstrap.fromSnapshot)) || (has(oldSelf.status) && (has(oldSelf.status.restoredFrom) || (has(oldSelf.status.problems) && oldSelf.status.problems.exists(p, has(p.reason) && p.reason in ['EarlierLife', 'BackupsUnreadable']))))"
        - message: spec.bootstrap cannot be added to or removed from a cluster unless it has finished adopting etcd
          rule: "(has(self.spec) && has(self.spec.bootstrap) && has(self.spec.bootstrap.fromEtcd)) == (has(oldSelf.spec) && has(oldSelf.spec.bootstrap) && has(oldSelf.spec.bootstrap.fromEtcd)) || (has(oldSelf.status) && has(oldSelf.status.adoption) && has(oldSelf.status.adoption.adoptedAt))"
        - message: "spec.standby cannot be removed from a standby: promote it with a KvRestore"
          rule: "!has(oldSelf.spec) || !has(oldSelf.spec.standby) || (has(self.spec) && has(self.spec.standby)) || (has(oldSelf.status) && has(oldSelf.status.clusterId))"
        - message: "spec.tls.peer cannot turn TLS off: first set spec.tlsProtection to false, in a change of its own"
          rule: "!has(oldSelf.spec) || !has(oldSelf.spec.tlsProtection) || !oldSelf.spec.tlsProtection || (has(oldSelf.status) && has(oldSelf.status.tls) && has(oldSelf.status.tls.peer) && has(oldSelf.status.tls.peer.mode) && oldSelf.status.tls.peer.mode == 'Plain') || !(has(self.spec) && has(self.spec.tls) && has(self.spec.tls.peer) && has(self.spec.tls.peer.enabled)) || self.spec.tls.peer.enabled || (has(oldSelf.spec.tls) && has(oldSelf.spec.tls.peer) && has(oldSelf.spec.tls.peer.enabled) && !oldSelf.spec.tls.peer.enabled)"
        - message: "spec.tls.client cannot turn TLS off, allow plain text or stop requiring certificates: first set spec.tlsProtection to false, in a change of its own"
          rule: "!has(oldSelf.spec) || !has(oldSelf.spec.tlsProtection) || !oldSelf.spec.tlsProtection || (has(oldSelf.status) && has(oldSelf.status.tls) && has(oldSelf.status.tls.client) && has(oldSelf.status.tls.client.mode) && oldSelf.status.tls.client.mode == 'Plain') || !(has(self.spec) && has(self.spec.tls) && has(self.spec.tls.client)) || ((!has(self.spec.tls.client.enabled) || self.spec.tls.client.enabled || (has(oldSelf.spec.tls) && has(oldSelf.spec.tls.client) && has(oldSelf.spec.tls.client.enabled) && !oldSelf.spec.tls.client.enabled)) && (!has(self.spec.tls.client.requireClientCertificate) || self.spec.tls.client.requireClientCertificate || (has(oldSelf.spec.tls) && has(oldSelf.spec.tls.client) && has(oldSelf.spec.tls.client.requireClientCertificate) && !oldSelf.spec.tls.client.requireClientCertificate)) && (!has(self.spec.tls.client.allowPlainText) || !self.spec.tls.client.allowPlainText || (has(oldSelf.spec.tls) && has(oldSelf.spec.tls.client) && has(oldSelf.spec.tls.client.allowPlainText) && oldSelf.spec.tls.client.allowPlainText)))"
        - message: spec.storage.size needs a unit, as in 10Gi
          rule: "has(self.status) || !has(self.spec) || !has(self.spec.storage.size) || !self.spec.storage.size.matches('[0-9]$')"
        - message: spec.storage.quota needs a unit, as in 2Gi
          rule: "has(self.status) || !has(self.spec) || !has(self.spec.storage.quota) || !self.spec.storage.quota.matches('^[0-9]{1,7}([.][0-9]+)?$')"
        - message: "spec.resources has a request above its limit: raise the limit too"
          rule: "!(has(self.spec) && has(self.spec.resources)) || has(self.status) || !has(self.spec.resources.requests) || !has(self.spec.resources.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.spec.resources.requests) || !(k in self.spec.resources.limits) || (string(self.spec.resources.requests[k]) == self.spec.resources.requests[k] ? quantity(self.spec.resources.requests[k]) : quantity('0').add(int(self.spec.resources.requests[k]))).compareTo((string(self.spec.resources.limits[k]) == self.spec.resources.limits[k] ? quantity(self.spec.resources.limits[k]) : quantity('0').add(int(self.spec.resources.limits[k])))) <= 0)"
        - message: "spec.resources has a request above its limit: raise the limit too"
          rule: "!(has(self.spec) && has(self.spec.resources)) || (has(oldSelf.spec) && has(oldSelf.spec.resources) && self.spec.resources == oldSelf.spec.resources) || !has(self.spec.resources.requests) || !has(self.spec.resources.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.spec.resources.requests) || !(k in self.spec.resources.limits) || (string(self.spec.resources.requests[k]) == self.spec.resources.requests[k] ? quantity(self.spec.resources.requests[k]) : quantity('0').add(int(self.spec.resources.requests[k]))).compareTo((string(self.spec.resources.limits[k]) == self.spec.resources.limits[k] ? quantity(self.spec.resources.limits[k]) : quantity('0').add(int(self.spec.resources.limits[k])))) <= 0)"
        - message: "spec.pod.flags cannot have a flag that the operator sets or that endangers the data. Those begin with: name, data-dir, data-marker, wal-dir, listen-, initial-cluster, initial-advertise-, advertise-, discovery, force-new-cluster, unsafe-, config-file, proxy, version, help, strict-reconfig-check, quota-backend-bytes, auth-token=, cert-file, key-file, trusted-ca-file, client-cert-auth, auto-tls, peer-cert-, peer-key-file, peer-trusted-ca-file, peer-client-, peer-auto-tls"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.flags)) || has(self.status) || self.spec.pod.flags.all(f, !f.matches('^--(name|data-dir|data-marker|wal-dir|listen-|initial-cluster|initial-advertise-|advertise-|discovery|force-new-cluster|unsafe-|config-file|proxy|version|help|strict-reconfig-check|quota-backend-bytes|auth-token(=|$)|cert-file|key-file|trusted-ca-file|client-cert-auth|auto-tls|peer-cert-|peer-key-file|peer-trusted-ca-file|peer-client-|peer-auto-tls)'))"
        - message: "spec.pod.flags cannot have a flag that the operator sets or that endangers the data. Those begin with: name, data-dir, data-marker, wal-dir, listen-, initial-cluster, initial-advertise-, advertise-, discovery, force-new-cluster, unsafe-, config-file, proxy, version, help, strict-reconfig-check, quota-backend-bytes, auth-token=, cert-file, key-file, trusted-ca-file, client-cert-auth, auto-tls, peer-cert-, peer-key-file, peer-trusted-ca-file, peer-client-, peer-auto-tls"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.flags)) || (has(oldSelf.spec) && has(oldSelf.spec.pod) && has(oldSelf.spec.pod.flags) && self.spec.pod.flags == oldSelf.spec.pod.flags) || self.spec.pod.flags.all(f, !f.matches('^--(name|data-dir|data-marker|wal-dir|listen-|initial-cluster|initial-advertise-|advertise-|discovery|force-new-cluster|unsafe-|config-file|proxy|version|help|strict-reconfig-check|quota-backend-bytes|auth-token(=|$)|cert-file|key-file|trusted-ca-file|client-cert-auth|auto-tls|peer-cert-|peer-key-file|peer-trusted-ca-file|peer-client-|peer-auto-tls)'))"
        - message: "spec.pod.containers cannot use the operator's names: kv-node, restore, detach, keep-data, keep-log, place-log"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.containers)) || has(self.status) || self.spec.pod.containers.all(x, !has(x.name) || !(x.name in ['kv-node', 'restore', 'detach', 'keep-data', 'keep-log', 'place-log']))"
        - message: "spec.pod.containers cannot use the operator's names: kv-node, restore, detach, keep-data, keep-log, place-log"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.containers)) || (has(oldSelf.spec) && has(oldSelf.spec.pod) && has(oldSelf.spec.pod.containers) && self.spec.pod.containers == oldSelf.spec.pod.containers) || self.spec.pod.containers.all(x, !has(x.name) || !(x.name in ['kv-node', 'restore', 'detach', 'keep-data', 'keep-log', 'place-log']))"
        - message: "spec.pod.initContainers cannot use the operator's names: kv-node, restore, detach, keep-data, keep-log, place-log"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.initContainers)) || has(self.status) || self.spec.pod.initContainers.all(x, !has(x.name) || !(x.name in ['kv-node', 'restore', 'detach', 'keep-data', 'keep-log', 'place-log']))"
        - message: "spec.pod.initContainers cannot use the operator's names: kv-node, restore, detach, keep-data, keep-log, place-log"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.initContainers)) || (has(oldSelf.spec) && has(oldSelf.spec.pod) && has(oldSelf.spec.pod.initContainers) && self.spec.pod.initContainers == oldSelf.spec.pod.initContainers) || self.spec.pod.initContainers.all(x, !has(x.name) || !(x.name in ['kv-node', 'restore', 'detach', 'keep-data', 'keep-log', 'place-log']))"
        - message: "spec.pod.volumes cannot use the operator's names: data, log, tmp, client-tls, peer-tls, jwt, snapshot, kv-revoked-clients"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.volumes)) || has(self.status) || self.spec.pod.volumes.all(x, !has(x.name) || !(x.name in ['data', 'log', 'tmp', 'client-tls', 'peer-tls', 'jwt', 'snapshot', 'kv-revoked-clients']))"
        - message: "spec.pod.volumes cannot use the operator's names: data, log, tmp, client-tls, peer-tls, jwt, snapshot, kv-revoked-clients"
          rule: "!(has(self.spec) && has(self.spec.pod) && has(self.spec.pod.volumes)) || (has(oldSelf.spec) && has(oldSelf.spec.pod) && has(oldSelf.spec.pod.volumes) && self.spec.pod.volumes == oldSelf.spec.pod.volumes) || self.spec.pod.volumes.all(x, !has(x.name) || !(x.name in ['data', 'log', 'tmp', 'client-tls', 'peer-tls', 'jwt', 'snapshot', 'kv-revoked-clients']))"
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: ".status.selector"
        specReplicasPath: ".spec.replicas"
        statusReplicasPath: ".status.replicas"
      status: {}
