{{- $name := include "raft.name" . }}
{{- $service := .Values.service | default dict }}
# Gives each pod its DNS name. Silos must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata: {{- include "raft.metadata" (dict "root" . "name" (printf "%s-silos" $name)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "raft.storing" . }}
  ports:
    - { name: seed, port: 11110, targetPort: seed }
    - { name: silo, port: 11111, targetPort: silo }
---
# For Orleans clients, which connect to each silo.
apiVersion: v1
kind: Service
metadata: {{- include "raft.metadata" (dict "root" . "name" (include "raft.gateways" .)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "raft.storing" . }}
  ports:
    - { name: gateway, port: 30000, targetPort: gateway }
{{- if .Values.page.enabled }}
---
# The dashboard must also show a cluster that cannot serve.
apiVersion: v1
kind: Service
metadata: {{- include "raft.metadata" (dict "root" . "name" (include "raft.webService" .)
    "annotations" $service.annotations) | nindent 2 }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  publishNotReadyAddresses: true
  selector: {{ include "raft.storing" . }}
  ports:
    {{- if (include "raft.security" . | fromJson).tls }}
    - { name: https, port: 443, targetPort: page }
    {{- else }}
    - { name: http, port: 80, targetPort: page }
    {{- end }}
{{- end }}
{{- if .Values.application.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "raft.metadata" (dict "root" . "name" (include "raft.webService" .)
    "annotations" $service.annotations) | nindent 2 }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  selector: {{ include "raft.all" . }}
  ports:
    - { name: http, port: 80, targetPort: health }
{{- end }}
