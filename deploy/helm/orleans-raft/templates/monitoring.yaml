{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name | quote }}
  labels:
    {{- include "raft.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: { {{ include "raft.all" . }} }
  podMetricsEndpoints:
    - port: health
      path: {{ ternary .Values.application.metricsPath "/metrics" .Values.application.enabled | quote }}
      interval: {{ .Values.podMonitor.interval }}
{{- end }}
{{- if .Values.alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name | quote }}
  labels:
    {{- include "raft.labels" . | nindent 4 }}
    {{- with .Values.alerts.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "files/alerts.yml" | trim | nindent 2 }}
  {{- if .Values.podMonitor.enabled }}
  {{- $job := printf "%s/%s" .Release.Namespace .Release.Name }}
    - name: orleans-raft-scrapes
      rules:
        - alert: RaftClusterSilent
          expr: absent(up{job="{{ $job }}"} == 1)
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "No silo of {{ $job }} answers Prometheus."
            description: "See the pods' states and logs. No other alert of this cluster can fire meanwhile."
  {{- end }}
{{- end }}
