{{- $name := include "raft.name" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "raft.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "raft.all" . }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "raft.all" . }}
    - from: {{ toJson .Values.networkPolicy.clients }}
      ports:
        - { port: 11110 }
        - { port: 30000 }
        {{- if .Values.page.enabled }}
        - { port: {{ include "raft.pagePort" . }} }
        {{- end }}
    - ports:
        - { port: 8080 }
      {{- with .Values.networkPolicy.web }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
