---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
  name: copy-peers
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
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
    kvoperator.io/cluster: copy
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
  name: copy
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  ports:
  - name: client
    port: 2379
    protocol: TCP
    targetPort: client
  selector:
    app.kubernetes.io/name: kv-node
    kvoperator.io/cluster: copy
    kvoperator.io/serving: "true"
  type: ClusterIP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
  name: copy
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: kv-node
      kvoperator.io/cluster: copy
      kvoperator.io/serving: "true"
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
    kvoperator.io/member: copy-0
  name: data-copy-0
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
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
    kvoperator.io/template-hash: "7a957cf1e4eaf8cf"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
    kvoperator.io/member: copy-0
  name: copy-0
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: copy
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=copy-0"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://copy-0.copy-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://copy-0.copy-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555557"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=copy-0.copy-peers.default.svc.cluster.local"
    - "--initial-cluster=copy-0=https://copy-0.copy-peers.default.svc.cluster.local:2380"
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
  hostname: copy-0
  initContainers:
  - args:
    - snapshot
    - restore
    - "--from=file:///snapshot/demo/of%20a%20day.db"
    - "--data-dir=/var/lib/kv/data"
    - "--data-marker=/tmp/has-data"
    - "--name=copy-0"
    - "--initial-cluster=copy-0=https://copy-0.copy-peers.default.svc.cluster.local:2380"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555557"
    - "--initial-advertise-peer-urls=https://copy-0.copy-peers.default.svc.cluster.local:2380"
    env:
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: ETCD_COMPACT_BEFORE_FULL
      value: "true"
    - name: KV_LISTEN_WHEN_READY
      value: "true"
    image: "kvoperator/kv-node:3.7.1"
    imagePullPolicy: IfNotPresent
    name: restore
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/kv
      name: data
    - mountPath: /tmp
      name: tmp
    - mountPath: /snapshot
      name: snapshot
      readOnly: true
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: copy-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: copy
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-copy-0
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: copy-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: copy-peer-tls
  - name: snapshot
    persistentVolumeClaim:
      claimName: backups
      readOnly: true
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
    kvoperator.io/template-hash: "7a957cf1e4eaf8cf"
    kvoperator.io/recovery: "3"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
    kvoperator.io/member: copy-1
  name: copy-1
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: copy
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=copy-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://copy-1.copy-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://copy-1.copy-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555557"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=copy-1.copy-peers.default.svc.cluster.local"
    - "--initial-cluster=copy-1=https://copy-1.copy-peers.default.svc.cluster.local:2380"
    - "--initial-cluster-state=existing"
    - "--force-new-cluster=true"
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
  hostname: copy-1
  initContainers:
  - args:
    - copy
    - "--data-dir=/var/lib/kv/data"
    - "--to=/var/lib/kv/data.pre-recovery-3"
    env:
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: ETCD_COMPACT_BEFORE_FULL
      value: "true"
    - name: KV_LISTEN_WHEN_READY
      value: "true"
    image: "kvoperator/kv-node:3.7.1"
    imagePullPolicy: IfNotPresent
    name: keep-data
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /var/lib/kv
      name: data
    - mountPath: /tmp
      name: tmp
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: copy-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: copy
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-copy-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: copy-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: copy-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
    kvoperator.io/template-hash: "7a957cf1e4eaf8cf"
    kvoperator.io/initial-cluster: "copy-0=https://copy-0.copy-peers.default.svc.cluster.local:2380,copy-1=https://copy-1.copy-peers.default.svc.cluster.local:2380"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
    kvoperator.io/member: copy-1
  name: copy-1
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: copy
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=copy-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://copy-1.copy-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://copy-1.copy-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555557"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=copy-1.copy-peers.default.svc.cluster.local"
    - "--initial-cluster=copy-0=https://copy-0.copy-peers.default.svc.cluster.local:2380,copy-1=https://copy-1.copy-peers.default.svc.cluster.local:2380"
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
  hostname: copy-1
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: copy-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: copy
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-copy-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: copy-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: copy-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555557"
    kvoperator.io/template-hash: "7a957cf1e4eaf8cf"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: copy
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: copy
    kvoperator.io/member: copy-1
    kvoperator.io/serving: "true"
  name: copy-1
  namespace: default
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: copy
    uid: "11111111-2222-3333-4444-555555555557"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: kv-node
              kvoperator.io/cluster: copy
          topologyKey: kubernetes.io/hostname
        weight: 100
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=copy-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://copy-1.copy-peers.default.svc.cluster.local:2380"
    - "--advertise-client-urls=https://copy-1.copy-peers.default.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555557"
    - "--quota-backend-bytes=805306368"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=copy-1.copy-peers.default.svc.cluster.local"
    - "--initial-cluster=copy-1=https://copy-1.copy-peers.default.svc.cluster.local:2380"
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
  hostname: copy-1
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: copy-peers
  terminationGracePeriodSeconds: 30
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: copy
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-copy-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: copy-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: copy-peer-tls
