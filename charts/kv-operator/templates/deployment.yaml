{{- include "kv-operator.restoreDefaults" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "kv-operator.metadata" (dict "root" . "suffix" "" "annotations" .Values.deploymentAnnotations) | nindent 2 }}
spec:
  replicas: {{ ternary .Values.replicaCount (min 1 .Values.replicaCount) .Values.config.leaderElection }}
  revisionHistoryLimit: {{ .Values.revisionHistoryLimit }}
  {{- if .Values.config.leaderElection }}
  # Set explicitly so that Helm owns rollingUpdate and removes it if the strategy changes to Recreate.
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  {{- else }}
  # Without leader election, two operator pods must never run at the same time.
  strategy: { type: Recreate }
  {{- end }}
  selector:
    matchLabels:
      {{- include "kv-operator.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "kv-operator.selectorLabels" . | nindent 8 }}
        # The NetworkPolicies of clusters admit pods with this label.
        kvoperator.io/operator: "true"
        {{- with merge (dict) .Values.podLabels .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: kv-operator
        {{- with merge (dict) .Values.podAnnotations .Values.commonAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "kv-operator.serviceAccountName" . | quote }}
      # Only the operator's container gets a token, through the projected volume below.
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      securityContext:
        {{- include "kv-operator.podSecurityContext" . | nindent 8 }}
      containers:
        - name: kv-operator
          image: {{ include "kv-operator.image" . }}
          imagePullPolicy: {{ include "kv-operator.pullPolicy" . }}
          args:
            {{- with .Values.watchNamespaces }}
            - --namespaces={{ join "," . }}
            {{- end }}
            - --health-address={{ .Values.config.listenAddress }}:{{ .Values.config.healthPort }}
            - --metrics-address={{ .Values.config.listenAddress }}:{{ .Values.config.metricsPort }}
            - --status-page={{ .Values.config.statusPage }}
            - --leader-elect={{ .Values.config.leaderElection }}
            - --lease-namespace={{ include "kv-operator.namespace" . }}
            - --image-repository={{ with .Values.members.registry }}{{ . }}/{{ end }}{{ .Values.members.repository }}
            - --default-version={{ .Values.members.defaultVersion | default .Chart.AppVersion }}
            {{- /* Escaped, because $(POD_IP) must expand in the member's pod, not in this one. */}}
            - --member-address={{ .Values.members.listenAddress | replace "$(" "$$(" }}
            - --cluster-domain={{ .Values.config.clusterDomain }}
            {{- with .Values.config.adoptionRanges }}
            - --adoption-ranges={{ join "," . }}
            {{- end }}
            {{- if .Values.config.allowHostAccess }}
            - --allow-host-access=true
            {{- end }}
            - --workers={{ .Values.config.workers }}
            - --qps={{ .Values.config.client.qps }}
            - --burst={{ .Values.config.client.burst }}
            - --roll-deadline={{ .Values.config.rollDeadlineSeconds }}
            - --trust-settling={{ .Values.config.trustSettlingSeconds }}
            - --log-format={{ .Values.config.logFormat }}
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # The .NET diagnostics are not needed and would create a socket file.
            - { name: DOTNET_EnableDiagnostics, value: "0" }
            {{- if include "kv-operator.membersAreLocal" . }}
            # The name without a registry is not published. Members use it only if it was loaded onto their nodes.
            - { name: KV_OPERATOR_PULL_DEFAULT_IMAGE, value: "false" }
            {{- end }}
            {{- with .Values.members.imagePullSecrets }}
            {{- /* Not a flag, which the image of an earlier release would refuse. */}}
            - name: KV_OPERATOR_IMAGE_PULL_SECRETS
              value: "{{ range $index, $secret := . }}{{ if $index }},{{ end }}{{ $secret.name }}{{ end }}"
            {{- end }}
            {{- $given := list }}
            {{- range .Values.extraEnv }}{{ $given = append $given .name }}{{ end }}
            {{- if not (has "NODE_NAME" $given) }}
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- end }}
            {{- if not (has "HOST_IP" $given) }}
            - name: HOST_IP
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            {{- end }}
            {{- if not (has "OTEL_RESOURCE_ATTRIBUTES" $given) }}
            # Identifies this pod in exported telemetry. It does not enable the export.
            - name: OTEL_RESOURCE_ATTRIBUTES
              value: service.namespace=$(POD_NAMESPACE),k8s.namespace.name=$(POD_NAMESPACE),k8s.pod.name=$(POD_NAME),k8s.container.name=kv-operator,k8s.node.name=$(NODE_NAME)
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: health, containerPort: {{ .Values.config.healthPort }}, protocol: TCP }
            - { name: metrics, containerPort: {{ .Values.config.metricsPort }}, protocol: TCP }
          startupProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: health }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: access, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: { sizeLimit: 16Mi }
        - name: access
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3607 }
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
              - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $tolerations := default list .Values.tolerations }}
      {{- /* Without leader election, an early replacement could run beside a pod that is only cut off. */}}
      {{- if .Values.config.leaderElection }}
      {{- range $taint := list "node.kubernetes.io/not-ready" "node.kubernetes.io/unreachable" }}
      {{- $isGiven := false }}
      {{- range $.Values.tolerations }}
      {{- if and (eq (default $taint .key) $taint) (eq (default "NoExecute" .effect) "NoExecute") }}{{ $isGiven = true }}{{ end }}
      {{- end }}
      {{- if not $isGiven }}
      {{- $tolerations = append $tolerations (dict "key" $taint "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 30) }}
      {{- end }}
      {{- end }}
      {{- end }}
      {{- with $tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "kv-operator.selectorLabels" . | nindent 20 }}
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    {{- include "kv-operator.selectorLabels" . | nindent 20 }}
        {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
