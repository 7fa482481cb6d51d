---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
  name: big-peers
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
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
    kvoperator.io/cluster: big
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    example/lb: internal
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
  name: big
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  ports:
  - name: client
    port: 2379
    protocol: TCP
    targetPort: client
  selector:
    app.kubernetes.io/name: kv-node
    kvoperator.io/cluster: big
    kvoperator.io/serving: "true"
  type: LoadBalancer
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
  name: big
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  minAvailable: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: kv-node
      kvoperator.io/cluster: big
      kvoperator.io/serving: "true"
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
  name: big
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: kv-node
          kvoperator.io/cluster: big
    ports:
    - port: 2380
      protocol: TCP
  - ports:
    - port: 2379
      protocol: TCP
  - ports:
    - port: 2381
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/name: kv-node
      kvoperator.io/cluster: big
  policyTypes:
  - Ingress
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
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
    kvoperator.io/member: big-0
  name: data-big-0
  namespace: stores
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: "20Gi"
  storageClassName: fast
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    example/note: hello
    kvoperator.io/template-hash: bb21ba952ab6ff6f
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
    kvoperator.io/member: big-0
    team: storage
  name: big-0
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: kv-node
            kvoperator.io/cluster: big
        topologyKey: kubernetes.io/hostname
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=big-0"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://big-0.big-peers.stores.svc.cluster.local:2380"
    - "--advertise-client-urls=https://big-0.big-peers.stores.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=8589934592"
    - "--heartbeat-interval=200"
    - "--election-timeout=2000"
    - "--snapshot-count=50000"
    - "--max-txn-ops=256"
    - "--max-request-bytes=2097152"
    - "--max-concurrent-streams=1000"
    - "--log-level=warn"
    - "--metrics=extensive"
    - "--auto-compaction-mode=periodic"
    - "--auto-compaction-retention=60m"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=big-0.big-peers.stores.svc.cluster.local"
    - "--initial-cluster=big-0=https://big-0.big-peers.stores.svc.cluster.local:2380"
    - "--initial-cluster-state=new"
    - "--data-marker=/tmp/has-data"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: NODE_NAME
      valueFrom:
        fieldRef:
          fieldPath: spec.nodeName
    - name: HOST_IP
      valueFrom:
        fieldRef:
          fieldPath: status.hostIP
    - name: OTEL_EXPORTER_OTLP_ENDPOINT
      value: "http://$(HOST_IP):4317"
    - name: OTEL_EXPORTER_OTLP_HEADERS
      valueFrom:
        secretKeyRef:
          key: headers
          name: collector
    - name: OTEL_RESOURCE_ATTRIBUTES
      value: "service.name=big,service.namespace=stores,service.instance.id=big-0,k8s.namespace.name=stores,k8s.pod.name=big-0,k8s.container.name=kv-node,k8s.node.name=$(NODE_NAME),deployment.environment.name=production"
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
    image: "registry.example/kv-node:3.7.1"
    imagePullPolicy: Always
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
    resources:
      limits:
        memory: "2Gi"
      requests:
        cpu: "500m"
        memory: "512Mi"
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
  hostname: big-0
  imagePullSecrets:
  - name: registry
  nodeSelector:
    disk: ssd
  priorityClassName: important
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: stores
  subdomain: big-peers
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoSchedule
    key: stores
    operator: Exists
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: big
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-big-0
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: big-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: my-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    example/note: hello
    kvoperator.io/template-hash: bb21ba952ab6ff6f
    kvoperator.io/initial-cluster: "big-0=https://big-0.big-peers.stores.svc.cluster.local:2380,big-1=https://big-1.big-peers.stores.svc.cluster.local:2380"
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
    kvoperator.io/member: big-1
    team: storage
  name: big-1
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: kv-node
            kvoperator.io/cluster: big
        topologyKey: kubernetes.io/hostname
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=big-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://big-1.big-peers.stores.svc.cluster.local:2380"
    - "--advertise-client-urls=https://big-1.big-peers.stores.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=8589934592"
    - "--heartbeat-interval=200"
    - "--election-timeout=2000"
    - "--snapshot-count=50000"
    - "--max-txn-ops=256"
    - "--max-request-bytes=2097152"
    - "--max-concurrent-streams=1000"
    - "--log-level=warn"
    - "--metrics=extensive"
    - "--auto-compaction-mode=periodic"
    - "--auto-compaction-retention=60m"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=big-1.big-peers.stores.svc.cluster.local"
    - "--initial-cluster=big-0=https://big-0.big-peers.stores.svc.cluster.local:2380,big-1=https://big-1.big-peers.stores.svc.cluster.local:2380"
    - "--initial-cluster-state=existing"
    - "--data-marker=/tmp/has-data"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: NODE_NAME
      valueFrom:
        fieldRef:
          fieldPath: spec.nodeName
    - name: HOST_IP
      valueFrom:
        fieldRef:
          fieldPath: status.hostIP
    - name: OTEL_EXPORTER_OTLP_ENDPOINT
      value: "http://$(HOST_IP):4317"
    - name: OTEL_EXPORTER_OTLP_HEADERS
      valueFrom:
        secretKeyRef:
          key: headers
          name: collector
    - name: OTEL_RESOURCE_ATTRIBUTES
      value: "service.name=big,service.namespace=stores,service.instance.id=big-1,k8s.namespace.name=stores,k8s.pod.name=big-1,k8s.container.name=kv-node,k8s.node.name=$(NODE_NAME),deployment.environment.name=production"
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
    image: "registry.example/kv-node:3.7.1"
    imagePullPolicy: Always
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
    resources:
      limits:
        memory: "2Gi"
      requests:
        cpu: "500m"
        memory: "512Mi"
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
  hostname: big-1
  imagePullSecrets:
  - name: registry
  nodeSelector:
    disk: ssd
  priorityClassName: important
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: stores
  subdomain: big-peers
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoSchedule
    key: stores
    operator: Exists
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: big
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-big-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: big-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: my-peer-tls
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kvoperator.io/cluster-uid: "11111111-2222-3333-4444-555555555555"
    example/note: hello
    kvoperator.io/template-hash: bb21ba952ab6ff6f
  labels:
    app.kubernetes.io/name: kv-node
    app.kubernetes.io/instance: big
    app.kubernetes.io/managed-by: kv-operator
    kvoperator.io/cluster: big
    kvoperator.io/member: big-1
    team: storage
    kvoperator.io/serving: "true"
  name: big-1
  namespace: stores
  ownerReferences:
  - apiVersion: kvoperator.io/v1
    blockOwnerDeletion: true
    controller: true
    kind: KvCluster
    name: big
    uid: "11111111-2222-3333-4444-555555555555"
spec:
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: kv-node
            kvoperator.io/cluster: big
        topologyKey: kubernetes.io/hostname
  automountServiceAccountToken: false
  containers:
  - args:
    - "--name=big-1"
    - "--data-dir=/var/lib/kv/data"
    - "--listen-peer-urls=https://0.0.0.0:2380"
    - "--listen-client-urls=https://0.0.0.0:2379"
    - "--listen-metrics-urls=http://0.0.0.0:2381"
    - "--initial-advertise-peer-urls=https://big-1.big-peers.stores.svc.cluster.local:2380"
    - "--advertise-client-urls=https://big-1.big-peers.stores.svc.cluster.local:2379"
    - "--initial-cluster-token=11111111-2222-3333-4444-555555555555"
    - "--quota-backend-bytes=8589934592"
    - "--heartbeat-interval=200"
    - "--election-timeout=2000"
    - "--snapshot-count=50000"
    - "--max-txn-ops=256"
    - "--max-request-bytes=2097152"
    - "--max-concurrent-streams=1000"
    - "--log-level=warn"
    - "--metrics=extensive"
    - "--auto-compaction-mode=periodic"
    - "--auto-compaction-retention=60m"
    - "--cert-file=/etc/kv/client-tls/tls.crt"
    - "--key-file=/etc/kv/client-tls/tls.key"
    - "--client-cert-auth=true"
    - "--trusted-ca-file=/etc/kv/client-tls/ca.crt"
    - "--peer-cert-file=/etc/kv/peer-tls/tls.crt"
    - "--peer-key-file=/etc/kv/peer-tls/tls.key"
    - "--peer-client-cert-auth=true"
    - "--peer-trusted-ca-file=/etc/kv/peer-tls/ca.crt"
    - "--peer-cert-allowed-hostname=big-1.big-peers.stores.svc.cluster.local"
    - "--initial-cluster=big-1=https://big-1.big-peers.stores.svc.cluster.local:2380"
    - "--initial-cluster-state=existing"
    env:
    - name: POD_IP
      valueFrom:
        fieldRef:
          fieldPath: status.podIP
    - name: DOTNET_EnableDiagnostics
      value: "0"
    - name: NODE_NAME
      valueFrom:
        fieldRef:
          fieldPath: spec.nodeName
    - name: HOST_IP
      valueFrom:
        fieldRef:
          fieldPath: status.hostIP
    - name: OTEL_EXPORTER_OTLP_ENDPOINT
      value: "http://$(HOST_IP):4317"
    - name: OTEL_EXPORTER_OTLP_HEADERS
      valueFrom:
        secretKeyRef:
          key: headers
          name: collector
    - name: OTEL_RESOURCE_ATTRIBUTES
      value: "service.name=big,service.namespace=stores,service.instance.id=big-1,k8s.namespace.name=stores,k8s.pod.name=big-1,k8s.container.name=kv-node,k8s.node.name=$(NODE_NAME),deployment.environment.name=production"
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
    image: "registry.example/kv-node:3.7.1"
    imagePullPolicy: Always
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
    resources:
      limits:
        memory: "2Gi"
      requests:
        cpu: "500m"
        memory: "512Mi"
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
  hostname: big-1
  imagePullSecrets:
  - name: registry
  nodeSelector:
    disk: ssd
  priorityClassName: important
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: stores
  subdomain: big-peers
  terminationGracePeriodSeconds: 30
  tolerations:
  - effect: NoSchedule
    key: stores
    operator: Exists
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: kv-node
        kvoperator.io/cluster: big
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-big-1
  - emptyDir: {}
    name: tmp
  - name: client-tls
    secret:
      defaultMode: 416
      secretName: big-client-tls
  - name: peer-tls
    secret:
      defaultMode: 416
      secretName: my-peer-tls
