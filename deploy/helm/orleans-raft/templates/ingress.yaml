{{- if (.Values.ingress).enabled }}
{{- $ingress := .Values.ingress }}
{{- $service := include "raft.webService" . }}
{{- $isHttps := and (not .Values.application.enabled) (include "raft.security" . | fromJson).tls }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "raft.metadata" (dict "root" . "name" $service "annotations" $ingress.annotations) | nindent 2 }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tls }}
  tls: {{ toJson . }}
  {{- end }}
  rules:
    {{- range $ingress.hosts }}
    - host: {{ quote .host }}
      http:
        paths:
          {{- range .paths }}
          - path: {{ quote .path }}
            pathType: {{ .pathType | default "Prefix" }}
            backend:
              service:
                name: {{ quote $service }}
                port: { name: {{ ternary "https" "http" $isHttps }} }
          {{- end }}
    {{- end }}
{{- end }}
