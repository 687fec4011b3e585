{{/*
A silo's environment. Takes a dictionary of "root" and "stores". A variable of the value env replaces the chart's own,
because Kubernetes merges this list by name, and cannot handle a name that occurs twice.
*/}}
{{- define "raft.env" -}}
{{- $given := dict }}
{{- range .root.Values.env }}{{ $_ := set $given (include "raft.variableKey" .name) true }}{{ end }}
{{- range include "raft.ownEnv" (dict "root" .root "stores" .stores "given" $given) | fromYamlArray }}
{{- if not (hasKey $given (include "raft.variableKey" .name)) }}
- {{ toJson . }}
{{- end }}
{{- end }}
{{- range .root.Values.env }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* What identifies a variable. .NET ignores the case of a setting's name. */}}
{{- define "raft.variableKey" -}}
{{ ternary (lower .) . (hasPrefix "orleansraft__" (lower .)) }}
{{- end }}

{{/* The chart's own variables. "given" has the keys of those in the value env. */}}
{{- define "raft.ownEnv" -}}
{{- $v := .root.Values }}
{{- $security := include "raft.security" .root | fromJson }}
{{- $backupTo := include "raft.unlessNone" $v.backup.to }}
{{- /* An application may use these two names for something else, which must not change the seeds. */}}
{{- $namespace := ternary .root.Release.Namespace "$(NAMESPACE)" (hasKey .given "NAMESPACE") }}
{{- $domain := printf "%s-silos.%s.svc.%s" (include "raft.name" .root) $namespace $v.clusterDomain }}
{{- $seedSuffix := printf ".%s" (ternary $domain "$(DOMAIN)" (hasKey .given "DOMAIN")) -}}
- { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
- { name: DOMAIN, value: {{ quote $domain }} }
- { name: OrleansRaft__Name, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: OrleansRaft__Address, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
{{- if not $v.application.enabled }}
- { name: OrleansRaft__Nodes, value: {{ include "raft.firstPods" (list .root "") | quote }} }
{{- end }}
- { name: OrleansRaft__Seeds, value: {{ include "raft.firstPods" (list .root $seedSuffix) | quote }} }
{{- if not $v.application.enabled }}
- { name: OrleansRaft__AutoJoin, value: "true" }
- { name: OrleansRaft__Data, value: /data }
- { name: OrleansRaft__HealthPort, value: "8080" }
{{- else if .stores }}
- { name: OrleansRaft__DataDirectory, value: /data }
{{- else }}
- { name: OrleansRaft__StoresData, value: "false" }
{{- end }}
{{- /* An application of 0.7.0 ignores the second name, and so would be open without certificates. It refuses the first. */}}
{{- if and $v.application.enabled (not $security.tls) (not (hasKey .given "OrleansRaftSecretFile")) }}
- { name: OrleansRaft__SecretFile, value: /etc/orleans-raft/secret/secret }
{{- else }}
- { name: OrleansRaftSecretFile, value: /etc/orleans-raft/secret/secret }
{{- end }}
{{- if $security.tls }}
- { name: OrleansRaft__TlsCert, value: /etc/orleans-raft/tls/tls.crt }
- { name: OrleansRaft__TlsKey, value: /etc/orleans-raft/tls/tls.key }
- { name: OrleansRaft__TlsCa, value: /etc/orleans-raft/tls/ca.crt }
- { name: OrleansRaft__TlsSiloNames, value: {{ $v.tls.siloName | quote }} }
{{- end }}
{{- if $security.tokens }}
- { name: OrleansRaft__AdminTokenFile, value: /etc/orleans-raft/tokens/admin }
{{- end }}
{{- /* For kv under `kubectl exec`. That of 0.7.0 cannot use the secret. */}}
{{- if and $security.tls (not $v.application.enabled) }}
- { name: OrleansRaft__TokenFile, value: /etc/orleans-raft/tokens/admin }
{{- end }}
{{- if and .stores $v.zones.fromPodLabel }}
- name: OrleansRaft__Zone
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
{{- end }}
{{- $optional := dict
    "Replicas" (and (ne (int $v.copies) 3) $v.copies)
    "Http" (and $v.page.enabled (include "raft.pagePort" .root))
    "TlsOptionalClientCert" (and $security.tls $v.tls.optionalClientCert)
    "DataTokenFile" (and $security.dataToken "/etc/orleans-raft/tokens/data")
    "Backup__To" $backupTo
    "Backup__Continuous" (and $backupTo $v.backup.continuous)
    "Backup__Every" (and $backupTo (not $v.backup.continuous) $v.backup.every)
    "Backup__Keep" (and $backupTo (include "raft.backupKeep" .root))
    "Backup__KeyFile" (and (include "raft.unlessNone" $v.backup.keySecretName) "/etc/orleans-raft/backup/key")
    "BeginEmpty" $v.beginEmpty
    "RestoreFrom" $v.backup.restoreFrom
    "Follow" $v.standby.follow }}
{{- range $key, $value := $optional }}
{{- if $value }}
- { name: OrleansRaft__{{ $key }}, value: {{ $value | toString | quote }} }
{{- end }}
{{- end }}
{{- end }}

{{/* Helm reads a number in a values file as a float, and would print a large one with an exponent. */}}
{{- define "raft.backupKeep" -}}
{{- $keep := .Values.backup.keep }}
{{- ternary $keep (int64 $keep) (kindIs "string" $keep) }}
{{- end }}

{{/* A value for which "none" says that it is empty on purpose. */}}
{{- define "raft.unlessNone" -}}
{{ if ne . "none" }}{{ . }}{{ end }}
{{- end }}
