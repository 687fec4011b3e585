{{/* The rules by which a silo checks its backups' settings when it starts. ChartSettingsTests compares the two. */}}
{{- define "raft.checkBackups" -}}
{{- $v := .Values }}
{{- $keep := include "raft.backupKeep" . }}
{{- $to := include "raft.unlessNone" $v.backup.to }}
{{- if and $v.backup.continuous (not $v.backup.to) }}
{{- fail "backup.continuous needs backup.to." }}
{{- end }}
{{- if and $v.standby.follow $v.backup.restoreFrom }}
{{- fail "standby.follow and backup.restoreFrom exclude each other." }}
{{- end }}
{{- if and $to (not $v.backup.continuous) }}
{{- include "raft.checkTime" (list "backup.every" $v.backup.every) }}
{{- end }}
{{- if not $to }}
{{- else if not (regexMatch "^[0-9]+$" $keep) }}
{{- include "raft.checkTime" (list "backup.keep" $keep) }}
{{- else if $v.backup.continuous }}
{{- fail "With backup.continuous, backup.keep must be a time, such as 7d." }}
{{- else if or (lt (float64 $keep) 1.0) (gt (float64 $keep) 2147483647.0) }}
{{- fail "backup.keep must be a number of backups from 1 to 2147483647, or a time." }}
{{- end }}
{{- $path := `[\w.-]+(/[^?]*)?` }}
{{- $host := `([A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*\.?|\[[0-9A-Fa-f:]+\])` }}
{{- $port := `([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])` }}
{{- $endpoint := printf `endpoint=https?(:|%%3[Aa])(/|%%2[Ff]){2}%s((:|%%3[Aa])%s)?((/|%%2[Ff])[^&]*)?` $host $port }}
{{- $s3 := printf `s3://%s(\?(region=[\w-]+(&%s)?|%s(&region=[\w-]+)?))?` $path $endpoint $endpoint }}
{{- $azure := printf `azure://%s(\?(account=[A-Za-z0-9]{1,24}|connection=\w+|%s))?` $path $endpoint }}
{{- range $name, $destination := dict
    "backup.to" $to "backup.restoreFrom" $v.backup.restoreFrom "standby.follow" $v.standby.follow }}
{{- if hasPrefix "/" $destination }}
{{- if not (and $v.backup.claimName (regexMatch "^/backups(/|$)" (clean $destination))
    (not (contains "://" $destination))) }}
{{- fail (printf "%s: the folder %s would not be shared by all silos. Set backup.claimName, and use /backups."
    $name $destination) }}
{{- end }}
{{- /* Kubernetes replaces $(NAME) with a variable that only the pod knows. */}}
{{- else if and $destination (not (contains "$(" $destination))
    (not (regexMatch (printf "^(%s|%s)$" $s3 $azure) $destination)) }}
{{- fail (printf "%s must be s3://BUCKET/PREFIX with the optional parameters endpoint and region, or %s" $name
    "azure://CONTAINER/PREFIX with the optional parameter account, endpoint or connection.") }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a list of a value's name and its time, such as 5m. */}}
{{- define "raft.checkTime" -}}
{{- $unit := get (dict "s" 1 "m" 60 "h" 3600 "d" 86400) (regexFind "[smhd]$" (last .)) }}
{{- $seconds := mulf (regexFind "^[0-9]+" (last .)) $unit }}
{{- if or (lt $seconds 1.0) (gt $seconds (mulf 3653 86400)) }}
{{- fail (printf "%s must be a time from 1 second to 10 years." (first .)) }}
{{- end }}
{{- end }}

{{/* Refuses additions to the pod that would clash with its own parts. */}}
{{- define "raft.checkPod" -}}
{{- $v := .Values }}
{{- range $label, $value := include "raft.storing" . | fromJson }}
{{- range $name := list "podLabels" "commonLabels" }}
{{- if hasKey (index $v $name | default dict) $label }}
{{- fail (printf "%s must not have %s, because the chart selects its pods by that label." $name $label) }}
{{- end }}
{{- end }}
{{- end }}
{{- $pod := (include "raft.pod" (dict "root" . "stores" true) | fromYaml).spec }}
{{- $silo := first $pod.containers }}
{{- $variables := list }}
{{- range $silo.env }}{{ $variables = append $variables (dict "name" (include "raft.variableKey" .name)) }}{{ end }}
{{- include "raft.checkUnique" (list "env" "name" $variables) }}
{{- include "raft.checkUnique" (list "volumes" "name" (append $pod.volumes (dict "name" "data"))) }}
{{- include "raft.checkUnique" (list "volumeMounts" "mountPath" $silo.volumeMounts) }}
{{- include "raft.checkUnique" (list "containers" "name"
    (concat $pod.containers ($pod.initContainers | default list))) }}
{{- end }}

{{/* Takes a list of a list's name, the field that identifies an item, and the items. */}}
{{- define "raft.checkUnique" -}}
{{- $seen := dict }}
{{- range last . }}
{{- $key := get . (index $ 1) }}
{{- if hasKey $seen $key }}{{ fail (printf "The pod would have %s twice in its %s." $key (first $)) }}{{ end }}
{{- $_ := set $seen $key true }}
{{- end }}
{{- end }}
