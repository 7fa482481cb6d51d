apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvusers.kvoperator.io
spec:
  group: kvoperator.io
  names:
    kind: KvUser
    listKind: KvUserList
    plural: kvusers
    shortNames:
    - kvu
    singular: kvuser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".spec.cluster"
      name: Cluster
      type: string
    - jsonPath: ".status.username"
      name: User
      type: string
    - jsonPath: ".status.phase"
      name: Phase
      type: string
    - jsonPath: ".metadata.creationTimestamp"
      name: Age
      type: date
    - jsonPath: ".status.message"
      name: Message
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: An etcd user of a KvCluster, and a Secret with its credentials. Deleting it revokes the access.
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
            properties:
              cluster:
                description: Name of the KvCluster, in the same namespace. Cannot be changed later.
                type: string
                minLength: 1
                maxLength: 40
                pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
              login:
                description: How the user proves who it is. Defaults to Certificate if the cluster requires client certificates, and otherwise to Password.
                type: string
                enum:
                - Certificate
                - Password
              permissions:
                description: The keys that the user can access. If unset, it can access none. Without authentication in the cluster, only a user that may read and write all keys gets credentials.
                type: array
                maxItems: 64
                items:
                  type: object
                  required:
                  - access
                  properties:
                    access:
                      description: What the user can do with these keys.
                      type: string
                      enum:
                      - Read
                      - Write
                      - ReadWrite
                    key:
                      description: Covers this key, or with rangeEnd the range that starts at it.
                      type: string
                      minLength: 1
                      maxLength: 1024
                    prefix:
                      description: Covers all keys that start with this text. An empty prefix covers every key.
                      type: string
                      maxLength: 1024
                    rangeEnd:
                      description: The first key after the range.
                      type: string
                      minLength: 1
                      maxLength: 1024
                  x-kubernetes-validations:
                  - message: a permission needs either prefix or key
                    rule: "has(self.prefix) != has(self.key)"
                  - message: rangeEnd of a permission needs a key that sorts before it
                    rule: "!has(self.rangeEnd) || (has(self.key) && self.key < self.rangeEnd)"
              renewAfter:
                description: Age at which the certificate or password is replaced, such as 30d. By default, a certificate is replaced after 60 days and a password never.
                type: string
                minLength: 2
                maxLength: 8
                pattern: "^[1-9][0-9]{0,5}[mhdw]$"
              secret:
                description: The Secret that the operator writes for the user.
                type: object
                default: {}
                properties:
                  keys:
                    description: "Other names for the Secret's keys, by their usual names: endpoints, hosts, username, password, ca.crt, tls.crt and tls.key."
                    type: object
                    maxProperties: 7
                    additionalProperties:
                      type: string
                  name:
                    description: Name of the Secret. Defaults to the name of the KvUser. Cannot be changed later.
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  namespaceName:
                    description: "Namespace of the Secret, if it is not the KvUser's. The cluster's spec.auth.secretNamespaces must list it. Cannot be changed later."
                    type: string
                    minLength: 1
                    maxLength: 63
                    pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                x-kubernetes-validations:
                - message: "the name and namespace in spec.secret cannot be changed: create a new KvUser instead"
                  rule: "has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name) && has(self.namespaceName) == has(oldSelf.namespaceName) && (!has(self.namespaceName) || self.namespaceName == oldSelf.namespaceName)"
              username:
                description: Name of the etcd user. Defaults to the name of the KvUser. Cannot be changed later.
                type: string
                minLength: 1
                maxLength: 64
                pattern: "^[a-zA-Z0-9][-._@a-zA-Z0-9]*$"
            x-kubernetes-validations:
            - message: "spec.cluster and spec.username of a KvUser cannot be changed: create a new KvUser instead"
              rule: "self.cluster == oldSelf.cluster && has(self.username) == has(oldSelf.username) && (!has(self.username) || self.username == oldSelf.username)"
          status:
            type: object
            default:
              observedGeneration: 0
            properties:
              clusterId:
                description: ID of the cluster that the user was created in, in hexadecimal.
                type: string
              conditions:
                description: Conditions of the user. Ready is true if the etcd user and the Secret match the spec.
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
              issuedAt:
                description: Time when the certificate or password in the Secret was made.
                type: string
                format: date-time
              message:
                description: Details of the phase.
                type: string
              observedGeneration:
                description: The metadata.generation that this status is based on.
                type: integer
                format: int64
              phase:
                description: Ready, or the reason why the user is not.
                type: string
              username:
                description: Name of the etcd user, once the operator has created it.
                type: string
        x-kubernetes-validations:
        - message: metadata.name must be at most 63 characters long
          rule: size(self.metadata.name) <= 63
    served: true
    storage: true
    subresources:
      status: {}
