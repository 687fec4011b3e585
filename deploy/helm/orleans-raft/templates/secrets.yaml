{{- /* An upgrade keeps what is there: new certificates would cut the restarted silos off from the others. */}}
{{- $secrets := dict }}
{{- if eq .Values.tls.source "generated" }}
{{- $siloName := include "raft.tlsSecret" . }}
{{- $clientName := printf "%s-client" .Release.Name }}
{{- $silo := (lookup "v1" "Secret" .Release.Namespace $siloName).data }}
{{- $client := (lookup "v1" "Secret" .Release.Namespace $clientName).data }}
{{- if not $silo }}
{{- $ca := genCA (printf "%s-ca" .Release.Name) 3650 }}
{{- $forSilos := genSignedCert .Values.tls.siloName nil (include "raft.siloNames" . | fromJsonArray) 3650 $ca }}
{{- $forClients := genSignedCert "client" nil (list "client") 3650 $ca }}
{{- $silo = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $forSilos.Cert) "tls.key" (b64enc $forSilos.Key) }}
{{- $client = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $forClients.Cert) "tls.key" (b64enc $forClients.Key) }}
{{- end }}
{{- $_ := set $secrets $siloName $silo }}
{{- if $client }}{{ $_ := set $secrets $clientName $client }}{{ end }}
{{- end }}
{{- if not .Values.tokens.secretName }}
{{- $name := include "raft.tokensSecret" . }}
{{- $_ := set $secrets $name ((lookup "v1" "Secret" .Release.Namespace $name).data
    | default (dict "admin" (randAlphaNum 48 | b64enc) "data" (randAlphaNum 48 | b64enc))) }}
{{- end }}
{{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  labels: {{- include "raft.labels" $ | nindent 4 }}
  annotations:
    # The volumes outlive the release, and so must the clients' access to them.
    helm.sh/resource-policy: keep
data: {{ toJson $data }}
{{- end }}
