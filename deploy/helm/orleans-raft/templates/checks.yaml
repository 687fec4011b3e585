{{- /* Refuses values that the schema cannot judge. */}}
{{- $v := .Values }}
{{- if and $v.silos (lt (int $v.silos) (int $v.copies)) }}
{{- fail "silos must be at least copies, because the first pods are the seeds. 0 stops the cluster." }}
{{- end }}
{{- if or (gt (len .Release.Name) 52) (not (regexMatch "^[a-z][a-z0-9-]*$" .Release.Name)) }}
{{- fail "The release's name names services and pods. It must begin with a letter, and have no dot and at most 52 characters." }}
{{- end }}
{{- if and $v.application.enabled (not $v.image.tag) (not (contains "@" $v.image.repository)) }}
{{- fail "An application needs image.tag." }}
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
{{- if and $v.backup.continuous (not $v.backup.to) }}
{{- fail "backup.continuous needs backup.to." }}
{{- end }}
{{- if and $v.standby.follow $v.backup.restoreFrom }}
{{- fail "standby.follow and backup.restoreFrom exclude each other." }}
{{- end }}
{{- range list $v.backup.to $v.backup.restoreFrom $v.standby.follow }}
{{- if and (hasPrefix "/" .) (not (and $v.backup.claimName (regexMatch "^/backups(/|$)" .))) }}
{{- fail (printf "The folder %s would not be shared by all silos. Set backup.claimName, and use /backups." .) }}
{{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- /* Kubernetes stops all surplus pods at once, and a group may have its majority on them. */}}
{{- if and $v.silos (lt (add1 $v.silos) (int64 .spec.replicas)) }}
{{- fail (printf "Remove one silo at a time: set silos=%d, and continue when `kv nodes` shows no replicas on the removed silo. 0 stops the cluster." (sub .spec.replicas 1)) }}
{{- end }}
{{- range (first .spec.template.spec.containers).env }}
{{- if and (eq .name "OrleansRaft__Seeds") (ne (len (splitList "," .value)) (int $v.copies)) }}
{{- fail "copies cannot be changed, because the cluster has formed with that many seeds." }}
{{- end }}
{{- end }}
{{- end }}
