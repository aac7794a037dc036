{{/* Short enough for the suffixes that Kubernetes adds to the name of a StatefulSet. */}}
{{- define "memql.name" -}}
{{- ternary .Release.Name (printf "%s-memql" .Release.Name) (contains "memql" .Release.Name) | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{- define "memql.selector" -}}
app.kubernetes.io/name: memql
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "memql.labels" -}}
{{ include "memql.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}
