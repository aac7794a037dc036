{{- if .Values.metrics.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "memql.name" . }}
  labels: {{- merge dict .Values.metrics.serviceMonitor.labels (include "memql.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  # The alerts expect the job `memql`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "memql.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      authorization:
        credentials:
          name: {{ required "a ServiceMonitor needs metrics.secretName" .Values.metrics.secretName | quote }}
          key: token
{{- end }}
