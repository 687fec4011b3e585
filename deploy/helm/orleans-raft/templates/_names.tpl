{{/*
`helm upgrade --reuse-values` ignores a newer values.yaml. It hands the defaults of a release's first chart on to
all later ones. So every value that came after 0.6.0 may be absent, and must then mean its default.
*/}}

{{/* The name of the StatefulSet, and the beginning of all other names. */}}
{{- define "raft.name" -}}
{{- $suffix := .Values.nameOverride | default "" }}
{{- .Values.fullnameOverride
    | default (ternary .Release.Name (printf "%s-%s" .Release.Name $suffix) (contains $suffix .Release.Name)) }}
{{- end }}

{{/*
Not empty if this chart is a dependency, and the chart above it gives its own Service the release's name, as a chart
from `helm create` does. Only the gateways' Service and the StatefulSet's selector depend on this, and no data does.
*/}}
{{- define "raft.parentHasName" -}}
{{- $parent := first (splitList "/" .Template.BasePath) }}
{{- if and (contains "/charts/" .Template.BasePath) (contains $parent .Release.Name)
    (not .Values.fullnameOverride) (not .Values.nameOverride) }}
{{- /* An empty definition replaces no existing one. It only prevents the error if the parent has no such helper. */}}
{{- $helper := printf "%s.fullname" $parent }}
{{- $context := dict "Chart" (dict "Name" $parent) "Release" .Release "Values" .Values "Template" .Template }}
{{- $parentName := tpl (printf "{{ define %q }}{{ end }}{{ include %q . }}" $helper $helper) $context }}
{{- $ports := ((lookup "v1" "Service" .Release.Namespace .Release.Name).spec).ports | default (list dict) }}
{{- if and (eq (trim $parentName) .Release.Name) (ne (toString (first $ports).targetPort) "gateway") }}true{{ end }}
{{- end }}
{{- end }}

{{/* The Service that Orleans clients connect to. */}}
{{- define "raft.gateways" -}}
{{ include "raft.name" . }}{{ if include "raft.parentHasName" . }}-gateways{{ end }}
{{- end }}

{{/* The Service of an application, or of the dashboard. Empty if there is neither. */}}
{{- define "raft.webService" -}}
{{- if .Values.application.enabled }}{{ include "raft.name" . }}-web
{{- else if .Values.page.enabled }}{{ include "raft.name" . }}-page
{{- end }}
{{- end }}

{{/* An object's metadata. Takes a dictionary of "root" and "name", and optionally "labels" and "annotations". */}}
{{- define "raft.metadata" -}}
{{- $root := .root }}
{{- $own := dict
    "app.kubernetes.io/instance" $root.Release.Name
    "app.kubernetes.io/managed-by" $root.Release.Service
    "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_" | trunc 63) -}}
name: {{ quote .name }}
labels: {{ mergeOverwrite $own ($root.Values.commonLabels | default dict) (.labels | default dict) | toJson }}
{{- with mergeOverwrite dict ($root.Values.commonAnnotations | default dict) (.annotations | default dict) }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Selects all silos. */}}
{{- define "raft.all" -}}
{{ dict "orleans-raft/cluster" (include "raft.name" .) | toJson }}
{{- end }}

{{/* Selects the silos that store data, also those of 0.6.0. An application's pods may have the first label too. */}}
{{- define "raft.storing" -}}
{{- $name := include "raft.name" . }}
{{- dict "app.kubernetes.io/name" $name "orleans-raft/cluster" $name | toJson }}
{{- end }}

{{/* Selects the silos that store nothing. */}}
{{- define "raft.other" -}}
{{- $name := include "raft.name" . }}
{{- dict "app.kubernetes.io/name" (printf "%s-other" $name) "orleans-raft/cluster" $name | toJson }}
{{- end }}

{{/*
The StatefulSet's selector cannot change, so it stays that of 0.6.0 wherever that chart could be installed. It may
match an application's pods, but a StatefulSet adopts only pods that have no owner and are named after it.
*/}}
{{- define "raft.statefulSetSelector" -}}
{{- if eq (include "raft.gateways" .) .Release.Name }}{{ dict "app.kubernetes.io/name" .Release.Name | toJson }}
{{- else }}{{ include "raft.storing" . }}
{{- end }}
{{- end }}

{{/* The dashboard speaks HTTPS only if the silos have certificates. */}}
{{- define "raft.pagePort" -}}
{{ ternary 8443 8081 (include "raft.security" . | fromJson).tls }}
{{- end }}

{{- define "raft.clusterSecret" -}}
{{ .Values.secretName | default (printf "%s-secret" (include "raft.name" .)) }}
{{- end }}

{{- define "raft.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "raft.name" .)) }}
{{- end }}

{{- define "raft.tokensSecret" -}}
{{ .Values.tokens.secretName | default (printf "%s-tokens" (include "raft.name" .)) }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "raft.serviceAccount" -}}
{{- if .Values.serviceAccountName }}{{ .Values.serviceAccountName }}
{{- else if (.Values.serviceAccount).create }}{{ include "raft.name" . }}-silos
{{- end }}
{{- end }}

{{- define "raft.image" -}}
{{- $image := .Values.image }}
{{- if contains "@" $image.repository }}{{ $image.repository }}
{{- else if $image.digest }}{{ $image.repository }}{{ with $image.tag }}:{{ . }}{{ end }}@{{ $image.digest }}
{{- else }}{{ $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{/* The first pods' names, each with a suffix. Takes a list of the context and the suffix. */}}
{{- define "raft.firstPods" -}}
{{- $root := first . }}
{{- range $n := until (int $root.Values.copies) }}
{{- if $n }},{{ end }}{{ include "raft.name" $root }}-{{ $n }}{{ last $ }}
{{- end }}
{{- end }}

{{/* The names in the silos' certificate, as a JSON array. Silos check only the first; browsers check the others. */}}
{{- define "raft.siloNames" -}}
{{- $page := printf "%s-page" (include "raft.name" .) }}
{{- list .Values.tls.siloName "localhost" $page (printf "%s.%s.svc" $page .Release.Namespace) | toJson }}
{{- end }}
