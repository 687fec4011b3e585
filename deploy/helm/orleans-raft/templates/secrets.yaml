{{- /*
Each secret is made once, by a hook, and is in no revision's manifest. If a manifest held it, a rollback would bring
back a secret or a token that somebody has replaced since. If Helm cannot see what exists, it makes none: every run
would print a new secret, and replace that of the running cluster.
*/}}
{{- $secrets := dict }}
{{- if (include "raft.security" . | fromJson).seesCluster }}
{{- $secret := include "raft.clusterSecret" . }}
{{- if and (not .Values.secretName) (not (include "raft.findSecret" (list . $secret) | fromJson)) }}
{{- $_ := set $secrets $secret (dict "secret" (randAlphaNum 48 | b64enc)) }}
{{- end }}
{{- $tokens := include "raft.tokensSecret" . }}
{{- if and (not .Values.tokens.secretName) (not (include "raft.findSecret" (list . $tokens) | fromJson)) }}
{{- /* With this prefix, a token gives a client TLS by itself. */}}
{{- $_ := set $secrets $tokens (dict
    "admin" (print "ort1_" (randAlphaNum 48) | b64enc) "data" (print "ort1_" (randAlphaNum 48) | b64enc)) }}
{{- end }}
{{- end }}
{{- /* Helm does not mark a hook as the release's own. */}}
{{- $annotations := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/resource-policy" "keep"
    "meta.helm.sh/release-name" .Release.Name "meta.helm.sh/release-namespace" .Release.Namespace }}
{{- range $secret, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "raft.metadata" (dict "root" $ "name" $secret "annotations" $annotations) | nindent 2 }}
data: {{ toJson $data }}
{{- end }}
