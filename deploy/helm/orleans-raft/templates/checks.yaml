{{- /* Refuses values that the schema cannot judge. */}}
{{- $v := .Values }}
{{- if not $v.image.repository }}
{{- fail "Set image.repository to the image's name, such as registry.example/orleans-raft." }}
{{- end }}
{{- if regexMatch "^[^@]*:[^/@]*$" $v.image.repository }}
{{- fail "image.repository must not have a tag. Put the tag into image.tag." }}
{{- end }}
{{- if and $v.silos (lt (int $v.silos) (int $v.copies)) }}
{{- fail "silos must be at least copies, because the first pods are the seeds. 0 stops the cluster." }}
{{- end }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" (include "raft.name" .)) }}
{{- fail (printf "Services and pods cannot be named %q. Use another name for the release, or set fullnameOverride. %s"
    (include "raft.name" .) "It must begin with a letter, and have at most 52 small letters, digits and dashes.") }}
{{- end }}
{{- if eq (toString $v.enabled) "false" }}
{{- fail (printf "enabled=false works only in a dependency with \"condition: %s.enabled\"." .Chart.Name) }}
{{- end }}
{{- if and $v.application.enabled (not $v.image.tag) (not (contains "@" (include "raft.image" .))) }}
{{- fail "An application needs image.tag or image.digest." }}
{{- end }}
{{- if and $v.image.digest (contains "@" $v.image.repository) }}
{{- fail "image.repository has a digest already. Remove it there, or leave image.digest empty." }}
{{- end }}
{{- with $v.application.autoscaling }}
{{- if and .enabled (not (and $v.application.otherSilos
    (le (int $v.application.otherSilos) (.maxReplicas | default 20 | int)))) }}
{{- fail "application.autoscaling needs application.otherSilos, from 1 to maxReplicas." }}
{{- end }}
{{- end }}
{{- if and (or ($v.ingress).enabled (ne (($v.service).type | default "ClusterIP") "ClusterIP"))
    (not (include "raft.webService" .)) }}
{{- fail "ingress and service.type need application.enabled or page.enabled." }}
{{- end }}
{{- if and ($v.ingress).enabled (not $v.ingress.hosts) }}
{{- fail "ingress.enabled needs ingress.hosts." }}
{{- end }}
{{- if and ($v.serviceAccount).annotations (not $v.serviceAccount.create) }}
{{- fail "serviceAccount.annotations needs serviceAccount.create." }}
{{- end }}
{{- if and $v.terminationGracePeriodSeconds (lt (int $v.terminationGracePeriodSeconds) 90) }}
{{- fail "terminationGracePeriodSeconds must be at least 90, because a silo that stops may wait for another." }}
{{- end }}
{{- if and $v.application.otherSilos (not $v.application.enabled) }}
{{- fail "application.otherSilos needs application.enabled." }}
{{- end }}
{{- if and $v.page.enabled $v.application.enabled }}
{{- fail "page.enabled is for the Silo program. An application serves the page with MapOrleansRaft." }}
{{- end }}
{{- if ne (eq $v.tls.source "secret") (not (empty $v.tls.secretName)) }}
{{- fail "tls.secretName and tls.source=secret need each other." }}
{{- end }}
{{- if and $v.tls.issuerRef (ne $v.tls.source "cert-manager") }}
{{- fail "tls.issuerRef needs tls.source=cert-manager." }}
{{- end }}
{{- if eq $v.tls.siloName "client" }}
{{- fail "tls.siloName must not be the name in the clients' certificate." }}
{{- end }}
{{- if and $v.tls.optionalClientCert (not $v.tokens.data) }}
{{- fail "tls.optionalClientCert needs tokens.data, or everybody could read and write." }}
{{- end }}
{{- if and (not $v.application.enabled) (regexMatch "^v?0\\.7\\.0$" $v.image.tag)
    (not (include "raft.security" . | fromJson).tls) }}
{{- fail "A silo of 0.7.0 ignores the cluster's secret, and would be open without certificates. Use a later image." }}
{{- end }}
{{- include "raft.checkBackups" . }}
{{- include "raft.checkPod" . }}
{{- include "raft.checkChanges" . }}
