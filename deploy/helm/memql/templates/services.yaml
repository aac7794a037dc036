{{- $name := include "memql.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "memql.labels" . | nindent 4 }}
spec:
  selector: {{- include "memql.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8484, targetPort: http }
---
# Gives each pod a name. Nodes must also reach one that is not ready, such as while it hands over its shards.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "memql.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "memql.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8484, targetPort: http }
