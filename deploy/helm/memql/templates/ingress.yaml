{{- if .Values.ingress.enabled -}}
{{- if not .Values.hosts }}{{ fail "an ingress needs `hosts`" }}{{ end -}}
{{- $name := include "memql.name" . -}}
{{- /* By default, ingress-nginx allows 1 MB and 60 seconds. An import needs more of both. */ -}}
{{- $bytes := get (.Values.settings | default dict) "requests.body_bytes" | default 16777216 | int64 | toString -}}
{{- $limits := dict "nginx.ingress.kubernetes.io/proxy-body-size" $bytes "nginx.ingress.kubernetes.io/proxy-read-timeout" "300" -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "memql.labels" . | nindent 4 }}
  annotations: {{ mergeOverwrite $limits (.Values.ingress.annotations | default dict) | toJson }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: {{ toJson .Values.hosts }}
      secretName: {{ required "an ingress needs ingress.tlsSecretName, since every request has a key" .Values.ingress.tlsSecretName | quote }}
  rules:
    {{- range .Values.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $name }}, port: { name: http } }
    {{- end }}
{{- end }}
