{{- if .Values.ingress.enabled -}}
{{- if not .Values.hosts }}{{ fail "an ingress needs `hosts`" }}{{ end -}}
{{- $name := include "memql.name" . -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "memql.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.ingress.annotations }}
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
