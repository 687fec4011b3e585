# Gives each pod its DNS name. Silos must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-silos
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "raft.storing" . }} }
  ports:
    - { name: seed, port: 11110, targetPort: seed }
    - { name: silo, port: 11111, targetPort: silo }
---
# For Orleans clients, which connect to each silo.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "raft.storing" . }} }
  ports:
    - { name: gateway, port: 30000, targetPort: gateway }
{{- if .Values.page.enabled }}
---
# The dashboard must also show a cluster that cannot serve.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-page
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: { {{ include "raft.storing" . }} }
  ports:
    - { name: https, port: 443, targetPort: page }
{{- end }}
{{- if .Values.application.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-web
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  selector: { {{ include "raft.all" . }} }
  ports:
    - { name: http, port: 80, targetPort: health }
{{- end }}
