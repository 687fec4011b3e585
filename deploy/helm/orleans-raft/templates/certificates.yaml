{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := .Release.Name }}
{{- $issuer := .Values.tls.issuerRef | default (dict "name" (printf "%s-ca" $name)) }}
{{- if not .Values.tls.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }}-ca
  secretName: {{ $name }}-ca
  duration: 87600h
  # With a new key, renewed silos would not trust the others.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-ca }
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-tls
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  commonName: {{ .Values.tls.siloName | quote }}
  dnsNames: {{ include "raft.siloNames" . }}
  usages: [digital signature, server auth, client auth]
  secretName: {{ include "raft.tlsSecret" . }}
  privateKey: { algorithm: ECDSA, size: 256 }
  issuerRef: {{ toJson $issuer }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-client
  labels: {{- include "raft.labels" . | nindent 4 }}
spec:
  commonName: client
  dnsNames: [client]
  usages: [digital signature, client auth]
  secretName: {{ $name }}-client
  privateKey: { algorithm: ECDSA, size: 256 }
  issuerRef: {{ toJson $issuer }}
{{- end }}
