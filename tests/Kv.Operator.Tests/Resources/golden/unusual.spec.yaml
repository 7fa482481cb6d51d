# Quantities that are not in canonical form, and fields that no model knows.
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata: { name: demo, namespace: default, uid: 11111111-2222-3333-4444-555555555555 }
spec:
  storage: { size: 1.3Gi, quota: 1.1Gi }
  resources:
    requests: { cpu: "0.5", memory: 1024Mi, ephemeral-storage: "1E9" }
    limits: { cpu: 2, memory: 1.5Gi }
    claims: [{ name: gpu }]
  imagePullSecrets: [{ name: pull }]
  scheduling:
    tolerations: [{ operator: Exists }, { key: a, value: "", effect: NoExecute, tolerationSeconds: 0 }]
    affinity:
      futureAffinity: { b: [1, 2.5], a: null }
      podAffinity: null
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{ matchExpressions: [{ key: disk, operator: Exists, values: [], future: 1 }] }]
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 5
          podAffinityTerm: { topologyKey: zone, future: "<&>", labelSelector: { future: true } }
