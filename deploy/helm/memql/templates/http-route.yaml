{{- $route := .Values.httpRoute | default dict -}}
{{- if $route.enabled -}}
{{- if not .Values.hosts }}{{ fail "a route needs `hosts`" }}{{ end -}}
{{- if not $route.parentRefs }}{{ fail "a route needs httpRoute.parentRefs" }}{{ end -}}
{{- range $route.parentRefs -}}
  {{- if not (or .sectionName .port) }}{{ fail "each of httpRoute.parentRefs needs the sectionName or port of a listener with TLS, since every request has a key" }}{{ end -}}
{{- end -}}
{{- $name := include "memql.name" . -}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  labels: {{- include "memql.labels" . | nindent 4 }}
spec:
  parentRefs: {{ toJson $route.parentRefs }}
  hostnames: {{ toJson .Values.hosts }}
  rules:
    - backendRefs:
        - { name: {{ $name }}, port: 8484 }
      # This limits a whole response, so any other value would end subscriptions. The server has its own deadlines.
      timeouts: { request: 0s }
{{- end }}
