---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
  name: demo-peers
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  clusterIP: None
  ports:
  - name: peer
    port: 2380
    protocol: TCP
    targetPort: peer
  - name: client
    port: 2379
    protocol: TCP
    targetPort: client
  - name: metrics
    port: 2381
    protocol: TCP
    targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: kv-node
    kvoperator.io/cluster: demo
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
  name: demo
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  ports:
  - name: client
    port: 2379
    protocol: TCP
    targetPort: client
  selector:
    app.kubernetes.io/name: kv-node
    kvoperator.io/cluster: demo
    kvoperator.io/serving: "true"
  type: ClusterIP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
  name: demo
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: kv-node
      kvoperator.io/cluster: demo
      kvoperator.io/serving: "true"
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
    kvoperator.io/member: demo-0
  name: data-demo-0
  namespace: default
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: "1Gi"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    kvoperator.io/template-hash: "937a9f60aaa6ad15"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
    kvoperator.io/member: demo-0
  name: demo-0
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: demo
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=demo-0"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://demo-0.demo-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://demo-0.demo-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=demo-0.demo-peers.default.svc.cluster.local"
    - "--initial-cluster=demo-0=https://demo-0.demo-peers.default.svc.cluster.local:2380"
    - "--initial-cluster-state=new"
    - "--data-marker=/tmp/has-data"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: ETCDCTL_CACERT
      value: /etc/kv/client-tls/ca.crt
    - name: ETCDCTL_CERT
      value: /etc/kv/client-tls/tls.crt
    - name: ETCDCTL_KEY
      value: /etc/kv/client-tls/tls.key
    - name: ETCD_COMPACT_BEFORE_FULL
      value: "true"
    - name: KV_LISTEN_WHEN_READY
      value: "true"
    image: "kvoperator/kv-node:3.7.1"
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 5
      timeoutSeconds: 5
    name: kv-node
    ports:
    - containerPort: 2379
      name: client
    - containerPort: 2380
      name: peer
    - containerPort: 2381
      name: metrics
    readinessProbe:
      failureThreshold: 2
      httpGet:
        path: /readyz
        port: metrics
      periodSeconds: 2
      timeoutSeconds: 5
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    startupProbe:
      failureThreshold: 900
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 1
      timeoutSeconds: 5
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/kv
      name: data
    - mountPath: /tmp
      name: tmp
    - mountPath: /etc/kv/client-tls
      name: client-tls
      readOnly: true
    - mountPath: /etc/kv/peer-tls
      name: peer-tls
      readOnly: true
  enableServiceLinks: false
  hostname: demo-0
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: demo-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: demo
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-demo-0
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: demo-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: demo-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    kvoperator.io/template-hash: "937a9f60aaa6ad15"
    kvoperator.io/initial-cluster: "demo-0=https://demo-0.demo-peers.default.svc.cluster.local:2380,demo-1=https://demo-1.demo-peers.default.svc.cluster.local:2380"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
    kvoperator.io/member: demo-1
  name: demo-1
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: demo
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=demo-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://demo-1.demo-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://demo-1.demo-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=demo-1.demo-peers.default.svc.cluster.local"
    - "--initial-cluster=demo-0=https://demo-0.demo-peers.default.svc.cluster.local:2380,demo-1=https://demo-1.demo-peers.default.svc.cluster.local:2380"
    - "--initial-cluster-state=existing"
    - "--data-marker=/tmp/has-data"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: ETCDCTL_CACERT
      value: /etc/kv/client-tls/ca.crt
    - name: ETCDCTL_CERT
      value: /etc/kv/client-tls/tls.crt
    - name: ETCDCTL_KEY
      value: /etc/kv/client-tls/tls.key
    - name: ETCD_COMPACT_BEFORE_FULL
      value: "true"
    - name: KV_LISTEN_WHEN_READY
      value: "true"
    image: "kvoperator/kv-node:3.7.1"
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 5
      timeoutSeconds: 5
    name: kv-node
    ports:
    - containerPort: 2379
      name: client
    - containerPort: 2380
      name: peer
    - containerPort: 2381
      name: metrics
    readinessProbe:
      failureThreshold: 2
      httpGet:
        path: /readyz
        port: metrics
      periodSeconds: 2
      timeoutSeconds: 5
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    startupProbe:
      failureThreshold: 900
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 1
      timeoutSeconds: 5
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/kv
      name: data
    - mountPath: /tmp
      name: tmp
    - mountPath: /etc/kv/client-tls
      name: client-tls
      readOnly: true
    - mountPath: /etc/kv/peer-tls
      name: peer-tls
      readOnly: true
  enableServiceLinks: false
  hostname: demo-1
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: demo-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: demo
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-demo-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: demo-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: demo-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    kvoperator.io/template-hash: "937a9f60aaa6ad15"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: demo
    kvoperator.io/member: demo-1
    kvoperator.io/serving: "true"
  name: demo-1
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: demo
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: demo
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=demo-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://demo-1.demo-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://demo-1.demo-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=demo-1.demo-peers.default.svc.cluster.local"
    - "--initial-cluster=demo-1=https://demo-1.demo-peers.default.svc.cluster.local:2380"
    - "--initial-cluster-state=existing"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: ETCDCTL_CACERT
      value: /etc/kv/client-tls/ca.crt
    - name: ETCDCTL_CERT
      value: /etc/kv/client-tls/tls.crt
    - name: ETCDCTL_KEY
      value: /etc/kv/client-tls/tls.key
    - name: ETCD_COMPACT_BEFORE_FULL
      value: "true"
    - name: KV_LISTEN_WHEN_READY
      value: "true"
    image: "kvoperator/kv-node:3.7.1"
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 5
      timeoutSeconds: 5
    name: kv-node
    ports:
    - containerPort: 2379
      name: client
    - containerPort: 2380
      name: peer
    - containerPort: 2381
      name: metrics
    readinessProbe:
      failureThreshold: 2
      httpGet:
        path: /readyz
        port: metrics
      periodSeconds: 2
      timeoutSeconds: 5
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    startupProbe:
      failureThreshold: 900
      httpGet:
        path: /livez
        port: metrics
      periodSeconds: 1
      timeoutSeconds: 5
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/kv
      name: data
    - mountPath: /tmp
      name: tmp
    - mountPath: /etc/kv/client-tls
      name: client-tls
      readOnly: true
    - mountPath: /etc/kv/peer-tls
      name: peer-tls
      readOnly: true
  enableServiceLinks: false
  hostname: demo-1
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: demo-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: demo
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-demo-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: demo-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: demo-peer-tls
