apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-silos
  replicas: {{ .Values.silos }}
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
  selector:
    matchLabels: { {{ include "raft.storing" . }} }
  template: {{- include "raft.pod" (dict "root" . "stores" true) | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { {{ include "raft.storing" . }} }
{{- if .Values.application.otherSilos }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-other
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.application.otherSilos }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ .Release.Name }}-other }
  template: {{- include "raft.pod" (dict "root" . "stores" false) | nindent 4 }}
{{- end }}
