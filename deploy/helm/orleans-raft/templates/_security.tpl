{{/*
What protects the silos besides the cluster's secret, as JSON:
  seesCluster  whether Helm can look up what exists
  tls          whether the silos have certificates
  tokens       whether they have the Secret with tokens
  dataToken    whether that has a token for data
*/}}
{{- define "raft.security" -}}
{{- $v := .Values }}
{{- $sets := include "raft.statefulSets" . | fromJson }}
{{- $live := dict }}
{{- range $sets.items }}{{ if eq .metadata.name (include "raft.name" $) }}{{ $live = . }}{{ end }}{{ end }}
{{- $pod := include "raft.podFacts" $live.spec | fromJson }}
{{- $tls := has $v.tls.source (list "secret" "cert-manager") }}
{{- /* The chart of 0.7.0 generated certificates. Its silos and clients have nothing else, so the certificates stay. */}}
{{- if and (has $v.tls.source (list "" "generated"))
    (or (not $live) (eq (get $pod.secrets "tls") (include "raft.tlsSecret" .))) }}
{{- with include "raft.findSecret" (list . (include "raft.tlsSecret" .)) | fromJson }}
{{- $tls = not (hasKey (.annotations | default dict) "cert-manager.io/certificate-name") }}
{{- end }}
{{- end }}
{{- if and (not $sets) (eq $v.tls.source "generated") }}{{ $tls = true }}{{ end }}
{{- dict "seesCluster" (not (empty $sets)) "tls" $tls
    "tokens" (not (empty (or $sets $tls $v.tokens.secretName $v.tokens.data)))
    "dataToken" (not (empty (or $v.tokens.data (and $sets (not $tls) (not $v.tokens.secretName))))) | toJson }}
{{- end }}

{{/*
A silo's image, its variables by their names in small letters, and its Secrets by volume. Takes a StatefulSet's spec,
or nil.
*/}}
{{- define "raft.podFacts" -}}
{{- $env := dict }}
{{- $secrets := dict }}
{{- $image := "" }}
{{- with . }}
{{- range .template.spec.containers }}
{{- if eq .name "silo" }}
{{- $image = .image }}
{{- range .env }}{{ $_ := set $env (lower .name) (.value | default "") }}{{ end }}
{{- end }}
{{- end }}
{{- range .template.spec.volumes }}{{ if .secret }}{{ $_ := set $secrets .name .secret.secretName }}{{ end }}{{ end }}
{{- end }}
{{- dict "image" $image "env" $env "secrets" $secrets | toJson }}
{{- end }}

{{/* Refuses an upgrade after which new pods could not talk to the old ones. Takes "root" and the "live" StatefulSet. */}}
{{- define "raft.checkSecurity" -}}
{{- $v := .root.Values }}
{{- $pod := include "raft.podFacts" .live.spec | fromJson }}
{{- $mounted := $pod.secrets }}
{{- $secret := get $mounted "raft-secret" }}
{{- $status := .live.status | default dict }}
{{- $wanted := include "raft.clusterSecret" .root }}
{{- if and $secret (not $v.secretName) }}
{{- if not (include "raft.findSecret" (list .root $wanted) | fromJson) }}
{{- if ne $secret $wanted }}
{{- fail (printf "The silos have their secret from the Secret %s, and would get another. Set secretName=%s."
    $secret $secret) }}
{{- else if $status.readyReplicas }}
{{- fail (printf "The Secret %s is missing, and a silo with a new secret could not join the running ones. %s" $wanted
    "Create it again, with the key \"secret\". A running pod has it in /etc/orleans-raft/secret/secret.") }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $mounted.tls (not (include "raft.security" .root | fromJson).tls) }}
{{- if ne $v.tls.source "none" }}
{{- fail (printf "This upgrade would drop the certificates in the Secret %s, which clients may need. %s" $mounted.tls
    "Pass your values again, restore that Secret if it is missing, or set tls.source=none.") }}
{{- else if not (and $secret (eq (int $status.observedGeneration) (int .live.metadata.generation))
    (eq (int $status.updatedReplicas) (int $status.replicas))) }}
{{- fail (printf "The certificates can go only when every silo has the cluster's secret. %s"
    "Upgrade without tls.source=none first, and wait until all pods are replaced.") }}
{{- /* The pods may have the secret's file, and still run 0.7.0, which ignores it. */}}
{{- else if ne $pod.image (include "raft.image" .root) }}
{{- fail (printf "The certificates cannot go in an upgrade that also changes the image. %s"
    "Upgrade without tls.source=none first, and wait until all pods are replaced.") }}
{{- end }}
{{- end }}
{{- end }}
