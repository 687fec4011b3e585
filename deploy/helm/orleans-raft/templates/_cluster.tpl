{{/* What Kubernetes has now, as JSON. `helm template` and Argo CD see nothing, and tests replace this file. */}}

{{/* The list of the namespace's StatefulSets. It is {} only if Helm cannot see the cluster. */}}
{{- define "raft.statefulSets" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace "" | toJson }}
{{- end }}

{{/* A Secret's metadata, or {} if there is no such Secret. Takes a list of the context and the name. */}}
{{- define "raft.findSecret" -}}
{{ (lookup "v1" "Secret" (first .).Release.Namespace (last .)).metadata | default dict | toJson }}
{{- end }}
