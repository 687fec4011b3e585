{{/*
Refuses an upgrade that would harm the running cluster, or that Kubernetes would reject halfway. `helm template` sees
no cluster, and so gets none of these checks.
*/}}
{{- define "raft.checkChanges" -}}
{{- $root := . }}
{{- $name := include "raft.name" . }}
{{- range (include "raft.statefulSets" . | fromJson).items }}
{{- $facts := .metadata.annotations | default dict }}
{{- if eq .metadata.name $name }}
{{- if not (hasKey $facts "orleans-raft/chart") }}
{{- fail "This release has the chart of 0.6.0. Upgrade it to the chart and the silos of 0.7.0 first, and then to 0.8.0." }}
{{- end }}
{{- include "raft.checkSilos" (dict "root" $root "live" .) }}
{{- include "raft.checkSecurity" (dict "root" $root "live" .) }}
{{- include "raft.checkBackupsStay" (dict "root" $root "live" .) }}
{{- /* This comes last. Its advice deletes the StatefulSet, without which the other checks see nothing. */}}
{{- include "raft.checkClaims" (dict "root" $root "live" .) }}
{{- else if and (hasKey (.spec.template.metadata.labels | default dict) "orleans-raft/cluster")
    (eq (get $facts "meta.helm.sh/release-name") $root.Release.Name)
    (eq (get $facts "orleans-raft/chart" | default "orleans-raft") $root.Chart.Name) }}
{{- fail (printf "The silos are named %s, and as %s they would begin with empty volumes. Set fullnameOverride=%s."
    .metadata.name $name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a dictionary of "root" and the "live" StatefulSet. */}}
{{- define "raft.checkSilos" -}}
{{- $v := .root.Values }}
{{- /* Kubernetes stops all surplus pods at once, and a group may have its majority on them. */}}
{{- if and $v.silos (lt (add1 $v.silos) (int64 .live.spec.replicas)) }}
{{- fail (printf "Remove one silo at a time: set silos=%d, and %s" (sub .live.spec.replicas 1)
    "continue when `kv nodes` shows no replicas on the removed silo. 0 stops the cluster.") }}
{{- end }}
{{- $facts := .live.metadata.annotations }}
{{- if ne (int (get $facts "orleans-raft/copies")) (int $v.copies) }}
{{- fail "copies cannot be changed, because the cluster has formed with that many seeds." }}
{{- end }}
{{- $siloName := get $facts "orleans-raft/silo-name" }}
{{- if and (has $v.tls.source (list "" "generated")) (ne $v.tls.siloName $siloName)
    (include "raft.security" .root | fromJson).tls }}
{{- fail (printf "tls.siloName cannot be changed, because the generated certificate is for %s." $siloName) }}
{{- end }}
{{- end }}

{{/*
`helm upgrade --set` resets all other values. So backups end, become rarer or lose their key only if a value says so.
The message quotes no destination, which may hold a credential. Takes "root" and the "live" StatefulSet.
*/}}
{{- define "raft.checkBackupsStay" -}}
{{- $backup := .root.Values.backup }}
{{- $pod := include "raft.pod" (dict "root" .root "stores" true) | fromYaml }}
{{- $old := (include "raft.podFacts" .live.spec | fromJson).env }}
{{- $new := (include "raft.podFacts" (dict "template" $pod) | fromJson).env }}
{{- $rules := list
    (list "to" (eq $backup.to "none") "end the backups" "backup.to=none")
    (list "continuous" (hasKey $backup "continuous") "end the continuous backup" "backup.continuous=false")
    (list "keyfile" (eq $backup.keySecretName "none") "write backups without encryption" "backup.keySecretName=none") }}
{{- if and (hasKey $old "orleansraft__backup__to") (ne $backup.to "none") }}
{{- range $rules }}
{{- $variable := printf "orleansraft__backup__%s" (first .) }}
{{- if and (hasKey $old $variable) (not (hasKey $new $variable)) (not (index . 1)) }}
{{- fail (printf "This upgrade would %s. Pass your values with -f, or add --reuse-values. If you mean it, set %s."
    (index . 2) (index . 3)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The command that deletes a StatefulSet and leaves its pods. Helm then creates it anew, and it adopts them. */}}
{{- define "raft.orphan" -}}
{{ printf "    kubectl -n %s delete statefulset %s --cascade=orphan" .metadata.namespace .metadata.name }}
{{- end }}

{{/* A StatefulSet's template of claims cannot change. Takes a dictionary of "root" and the "live" StatefulSet. */}}
{{- define "raft.checkClaims" -}}
{{- $storage := .root.Values.storage }}
{{- $claim := first .live.spec.volumeClaimTemplates }}
{{- $size := $claim.spec.resources.requests.storage }}
{{- $growth := subf (include "raft.bytes" $storage.size) (include "raft.bytes" $size) }}
{{- $orphan := include "raft.orphan" .live }}
{{- if ge $growth 1.0 }}
{{- $claims := list }}
{{- range $n := until (int (max .live.spec.replicas .root.Values.copies)) }}
{{- $claims = append $claims (printf "data-%s-%d" $.live.metadata.name $n) }}
{{- end }}
{{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" $storage.size))) | toJson }}
{{- fail (join "\n" (list
    (printf "Helm cannot raise storage.size from %s by itself, so it has changed nothing." $size)
    "Run these commands, and then repeat this upgrade. The silos keep running."
    (printf "    kubectl -n %s patch pvc %s -p '%s'" .live.metadata.namespace (join " " $claims) $patch) $orphan)) }}
{{- else if le $growth -1.0 }}
{{- fail (printf "Volumes cannot shrink. Set storage.size=%s." $size) }}
{{- end }}
{{- if or (ne $storage.className ($claim.spec.storageClassName | default ""))
    (not (deepEqual ($storage.labels | default dict) ($claim.metadata.labels | default dict)))
    (not (deepEqual ($storage.annotations | default dict) ($claim.metadata.annotations | default dict))) }}
{{- fail (join "\n" (list
    "storage.className, storage.labels and storage.annotations cannot be changed for existing claims."
    "To change them for new claims only, run this command, and then repeat this upgrade. The silos keep running."
    $orphan)) }}
{{- end }}
{{- end }}

{{/* The bytes of a quantity. Kubernetes rewrites quantities, such as 1.5Gi to 1536Mi. */}}
{{- define "raft.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15
    "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) }}
{{- end }}
