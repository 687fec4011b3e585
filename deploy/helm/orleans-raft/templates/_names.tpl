{{/* The labels of an object. */}}
{{- define "raft.labels" -}}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Selects the silos that store data. */}}
{{- define "raft.storing" -}}
app.kubernetes.io/name: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects all silos. Other charts of the same release have the usual label for the instance too. */}}
{{- define "raft.all" -}}
orleans-raft/cluster: {{ .Release.Name | quote }}
{{- end }}

{{- define "raft.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" .Release.Name) }}
{{- end }}

{{- define "raft.tokensSecret" -}}
{{ .Values.tokens.secretName | default (printf "%s-tokens" .Release.Name) }}
{{- end }}

{{/* The first pods' names, each with a suffix. Takes a list of the context and the suffix. */}}
{{- define "raft.firstPods" -}}
{{- $root := first . }}
{{- range $n := until (int $root.Values.copies) }}{{ if $n }},{{ end }}{{ $root.Release.Name }}-{{ $n }}{{ last $ }}{{ end }}
{{- end }}

{{/* The names in the silos' certificate, as a JSON array. Silos check only the first; browsers check the others. */}}
{{- define "raft.siloNames" -}}
{{- $page := printf "%s-page" .Release.Name }}
{{- list .Values.tls.siloName "localhost" $page (printf "%s.%s.svc" $page .Release.Namespace) | toJson }}
{{- end }}
