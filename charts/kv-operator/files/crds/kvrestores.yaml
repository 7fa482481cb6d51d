apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvrestores.kvoperator.io
spec:
  group: kvoperator.io
  names:
    kind: KvRestore
    listKind: KvRestoreList
    plural: kvrestores
    shortNames:
    - kvr
    singular: kvrestore
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: ".spec.cluster"
      name: Cluster
      type: string
    - jsonPath: ".status.phase"
      name: Phase
      type: string
    - jsonPath: ".status.plan.id"
      name: Plan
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
        description: Takes a KvCluster back to earlier data, once. It prepares the data, shows a plan, and acts only if that plan is confirmed.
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
            - from
            properties:
              callOff:
                description: Withdraws the restore, as its deletion would. A switchover then shows status.unsealKey.
                type: boolean
              cluster:
                description: Name of the KvCluster whose data is replaced, in the same namespace. Cannot be changed later.
                type: string
                minLength: 1
                maxLength: 40
                pattern: "^[a-z]([-a-z0-9]*[a-z0-9])?$"
              confirm:
                description: Set it to status.plan.id to carry out that plan. Removing it withdraws the restore. A KvRestore that has it before it has a plan is refused.
                type: string
                minLength: 1
                maxLength: 64
              from:
                description: Where the data comes from. Cannot be changed later.
                type: object
                properties:
                  archive:
                    description: "Restores a moment of the cluster's archive. Without a time, revision or key, it is the latest."
                    type: object
                    properties:
                      beforeDeletionOf:
                        description: Restores the state just before this key was last deleted.
                        type: string
                        minLength: 1
                        maxLength: 2048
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
                    - message: set at most one of time, revision and beforeDeletionOf in spec.from.archive
                      rule: "(has(self.time) ? 1 : 0) + (has(self.revision) ? 1 : 0) + (has(self.beforeDeletionOf) ? 1 : 0) <= 1"
                  bucketAsOf:
                    description: "Reads a versioned bucket as it was just before this time, such as 2026-01-31T12:00:00Z. Use it if backups were overwritten or deleted."
                    type: string
                    minLength: 20
                    maxLength: 40
                    pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,7})?(Z|[-+][0-9]{2}:[0-9]{2})$"
                  oldVolumes:
                    description: Returns to the volumes that an earlier restore has set aside.
                    type: object
                    properties:
                      recovery:
                        description: "Number of the recovery in the cluster's status.oldVolumes. Defaults to the highest."
                        type: integer
                        format: int32
                        minimum: 1
                  snapshot:
                    description: Restores a KvSnapshot.
                    type: object
                    required:
                    - name
                    properties:
                      name:
                        description: Name of the KvSnapshot, in the same namespace.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                  standby:
                    description: Promotes a standby. Once the KvRestore is Switching, that cannot be withdrawn.
                    type: object
                    required:
                    - mode
                    properties:
                      mode:
                        description: "Switchover waits until the standby matches the source's seal, and loses nothing. Forced takes what the standby has, and raises the revision. Drill is like Forced, but does not mark the source as replaced."
                        type: string
                        enum:
                        - Switchover
                        - Forced
                        - Drill
                  survivor:
                    description: Rebuilds a cluster that has lost its quorum from one of its members, or from its archive.
                    type: object
                    properties:
                      member:
                        description: Name of the member whose data is kept. By default, the members and the archive are compared, and the one with the most recent log is used.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
                x-kubernetes-validations:
                - message: set exactly one of snapshot, archive, survivor and oldVolumes in spec.from, or standby
                  rule: "(has(self.snapshot) ? 1 : 0) + (has(self.archive) ? 1 : 0) + (has(self.survivor) ? 1 : 0) + (has(self.oldVolumes) ? 1 : 0) + (has(self.standby) ? 1 : 0) == 1"
                - message: spec.from.bucketAsOf needs snapshot or archive
                  rule: "!has(self.bucketAsOf) || has(self.snapshot) || has(self.archive)"
              newRevision:
                description: The revision with which the restored cluster begins. It must be above that of the restored data. The plan warns if clients may have seen it. By default, it is above all that they have seen. Cannot be changed later.
                type: integer
                format: int64
                minimum: 2
                maximum: 9000000000000000
            x-kubernetes-validations:
            - message: "spec.cluster and spec.from of a KvRestore cannot be changed: create a new KvRestore instead"
              rule: "self.cluster == oldSelf.cluster && self.from == oldSelf.from"
            - message: "spec.newRevision of a KvRestore cannot be changed: create a new KvRestore instead"
              rule: "(has(self.newRevision) ? self.newRevision : 0) == (has(oldSelf.newRevision) ? oldSelf.newRevision : 0)"
          status:
            type: object
            default:
              observedGeneration: 0
            properties:
              basis:
                description: The state of the cluster for which the restore was prepared. If that changes, the restore expires.
                type: object
                properties:
                  bucketAsOf:
                    description: The value of spec.from.bucketAsOf. The restore uses the files that the bucket had just before this time. Unset if it uses the current files.
                    type: string
                  clusterId:
                    description: ID of the cluster, in hexadecimal.
                    type: string
                  member:
                    description: The member whose volume has the data.
                    type: string
                  newRevision:
                    description: "The revision with which the restored cluster begins, if the members' image can set it."
                    type: integer
                    format: int64
                  quorumLostSince:
                    description: Time when the cluster lost its quorum. Unset if it had one.
                    type: string
                    format: date-time
                  recovery:
                    description: "Number that the recovery gets in the cluster's status."
                    type: integer
                    format: int32
                  safeRevision:
                    description: The revision that the operator would have chosen. Set only if spec.newRevision is lower.
                    type: integer
                    format: int64
              conditions:
                description: The phase as the conditions Complete, Reconciling and Stalled. Flux and Helm read the last two.
                type: array
                maxItems: 8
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
              endedAt:
                description: Time when the restore reached a final phase.
                type: string
                format: date-time
              message:
                description: Details of the phase, such as what the plan would discard or why the restore was refused.
                type: string
              observedGeneration:
                description: The metadata.generation that this status is based on.
                type: integer
                format: int64
              observedUid:
                description: The metadata.uid that this status was written for. A plan for another UID is never carried out.
                type: string
              oldVolumes:
                description: The volumes that the restore has set aside. They are kept until you delete them.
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
              phase:
                description: Phase of the restore. Done, Refused, Failed, Expired and Withdrawn are final.
                type: string
                enum:
                - Pending
                - Preparing
                - AwaitingConfirmation
                - Switching
                - Done
                - Refused
                - Failed
                - Expired
                - Withdrawn
              plan:
                description: What the restore would do. Set once the data is prepared.
                type: object
                properties:
                  clusterRevision:
                    description: "The cluster's own revision when the plan was made. Unset if no member answered."
                    type: integer
                    format: int64
                  expiresAt:
                    description: Time after which the plan can no longer be confirmed.
                    type: string
                    format: date-time
                  id:
                    description: The value for spec.confirm.
                    type: string
                  revision:
                    description: Revision of the restored data. All later writes are discarded. Unset if it is not known.
                    type: integer
                    format: int64
                  sealRequest:
                    description: "In a switchover, the value for the source's annotation kvoperator.io/seal."
                    type: string
                  summary:
                    description: "The plan in words: a list of the result, what is lost, what is kept, and what happens next."
                    type: string
                  timeline:
                    description: The timeline of the archive that has the moment. Unset if the data comes from elsewhere.
                    type: integer
                    format: int32
              startedAt:
                description: Time when the operator first saw the KvRestore.
                type: string
                format: date-time
              unsealKey:
                description: "The value for the source's annotation kvoperator.io/unseal, once a switchover can never promote."
                type: string
        x-kubernetes-validations:
        - message: a KvRestore needs spec.cluster and spec.from
          rule: has(self.spec)
    served: true
    storage: true
    subresources:
      status: {}
