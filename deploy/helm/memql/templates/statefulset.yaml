{{- $name := include "memql.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "memql.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "memql.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "memql.labels" . | nindent 8 }}
    spec:
      # Kubernetes would set variables such as MEMQL_PORT=tcp://… for a service `memql`, which are invalid settings.
      enableServiceLinks: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise each start would let the group read the files with the keys.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "memql.selector" . | nindent 14 }}
      containers:
        - name: memql
          image: {{ required "set image.repository to where you pushed the image" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toString }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env: {{- include "memql.environment" . | nindent 12 }}
          envFrom: {{ toJson .Values.envFrom }}
          ports:
            - { name: http, containerPort: 8484 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 10
            failureThreshold: 6
          # One damaged tenant fails /readyz. That must not take a single server from all other tenants.
          readinessProbe:
            httpGet: { path: {{ if .Values.cluster.etcd }}/readyz{{ else }}/livez{{ end }}, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/memql }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.backup.claim }}
            - { name: backups, mountPath: /var/backups/memql }
            {{- end }}
            {{- if .Values.cluster.archiveClaim }}
            - { name: archive, mountPath: /var/lib/memql-archive }
            {{- end }}
            {{- if .Values.cluster.secretName }}
            - { name: cluster-secret, mountPath: /run/memql/cluster, readOnly: true }
            {{- end }}
            {{- if .Values.metrics.secretName }}
            - { name: metrics-token, mountPath: /run/memql/metrics, readOnly: true }
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- with .Values.backup.claim }}
        - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- with .Values.cluster.archiveClaim }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- with .Values.cluster.secretName }}
        - { name: cluster-secret, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- with .Values.metrics.secretName }}
        - { name: metrics-token, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
