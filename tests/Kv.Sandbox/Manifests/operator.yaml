# The operator of the sandbox, with no more rights than it needs.
apiVersion: v1
kind: Namespace
metadata: { name: kv-operator }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: kv-operator, namespace: kv-operator }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: kv-operator }
rules: [] # OperatorManifest inserts the chart's files/rules.yaml.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: kv-operator }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kv-operator }
subjects: [ { kind: ServiceAccount, name: kv-operator, namespace: kv-operator } ]
---
apiVersion: v1
kind: Pod
metadata:
  name: kv-operator
  namespace: kv-operator
  labels: { app.kubernetes.io/name: kv-operator }
spec:
  serviceAccountName: kv-operator
  terminationGracePeriodSeconds: 10
  volumes:
  - name: access
    projected:
      sources:
      - serviceAccountToken: { path: token }
      - configMap: { name: kube-root-ca.crt, items: [ { key: ca.crt, path: ca.crt } ] }
      - downwardAPI: { items: [ { path: namespace, fieldRef: { fieldPath: metadata.namespace } } ] }
  containers:
  - name: kv-operator
    image: kv-operator
    args:
    - --health-address=$(POD_IP):8081
    - --metrics-address=$(POD_IP):8080
    - --image-repository=kv-node
    - --member-address=$$(POD_IP) # the member's own address, because all pods share one network
    - --log-format=text
    env:
    - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
    - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
    - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
    readinessProbe: { httpGet: { path: /readyz, port: 8081 }, periodSeconds: 1 }
    volumeMounts:
    - { name: access, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
