{{/* The settings as variables of the container. Values with which no server could start fail here. */}}
{{- define "memql.environment" -}}
{{- $name := include "memql.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $pod := printf "$(POD_NAME).%s-nodes.%s.svc" $name .Release.Namespace -}}
{{- $hosts := concat .Values.hosts (list $name $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service) $pod) -}}
{{- $settings := dict "hosts" (join "," $hosts) "auth.plain_http" true "auth.trusted_proxies" (join "," .Values.trustedProxies) -}}
{{- $cluster := .Values.cluster -}}
{{- $backup := .Values.backup -}}
{{- if $cluster.etcd -}}
  {{- if or $backup.target $backup.claim }}{{ fail "a cluster makes no backups: remove `backup`, and copy the archive instead" }}{{ end -}}
  {{- if not $cluster.secretName }}{{ fail "a cluster needs cluster.secretName, a secret whose key keys.secret has 32 random bytes" }}{{ end -}}
  {{- if not (or $cluster.archiveClaim (contains "://" $cluster.archive)) }}{{ fail "a cluster needs a bucket in cluster.archive, or cluster.archiveClaim" }}{{ end -}}
  {{- $_ := set $settings "cluster.etcd" (join "," $cluster.etcd) -}}
  {{- $_ := set $settings "cluster.node" "$(POD_NAME)" -}}
  {{- $_ := set $settings "cluster.url" (printf "http://%s:8484" $pod) -}}
  {{- $_ := set $settings "cluster.archive" ($cluster.archive | default "/var/lib/memql-archive") -}}
  {{- $_ := set $settings "cluster.secret_file" "/run/memql/cluster/keys.secret" -}}
{{- else if gt (int .Values.replicas) 1 -}}
  {{- fail "several replicas need cluster.etcd: without it, each would have other data" -}}
{{- else if or $backup.claim (contains "://" $backup.target) -}}
  {{- $_ := set $settings "backup.target" ($backup.target | default "/var/backups/memql/backup") -}}
{{- else if $backup.target -}}
  {{- fail "backup.target must be a bucket; for a volume, set backup.claim" -}}
{{- end -}}
{{- if .Values.metrics.secretName -}}
  {{- $_ := set $settings "auth.metrics_token_file" "/run/memql/metrics/token" -}}
{{- end -}}
{{- range $setting, $value := .Values.settings -}}
  {{- $_ := set $settings $setting $value -}}
{{- end -}}
{{- if and (or .Values.ingress.enabled (.Values.httpRoute).enabled) .Values.hosts (not (hasKey $settings "auth.public_url")) -}}
  {{- $host := first .Values.hosts -}}
  {{- /* A server doesn't start with an address whose name it would refuse. */ -}}
  {{- if and (has $host (splitList "," $settings.hosts)) (not (contains "*" $host)) -}}
    {{- $_ := set $settings "auth.public_url" (printf "https://%s/%s" $host (get $settings "base_path" | trimAll "/") | trimSuffix "/") -}}
  {{- end -}}
{{- end -}}
- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- range $setting, $value := $settings }}
- name: MEMQL_{{ $setting | replace "." "__" | upper }}
  {{- /* Without toJson, a million would be written as 1e+06. */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end -}}
