{{/* A silo's environment. Takes a dictionary of "root" and "stores". */}}
{{- define "raft.env" -}}
{{- $v := .root.Values -}}
- { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
- { name: DOMAIN, value: "{{ .root.Release.Name }}-silos.$(NAMESPACE).svc.{{ $v.clusterDomain }}" }
- { name: OrleansRaft__Name, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: OrleansRaft__Address, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
{{- if not $v.application.enabled }}
- { name: OrleansRaft__Nodes, value: {{ include "raft.firstPods" (list .root "") | quote }} }
{{- end }}
- { name: OrleansRaft__Seeds, value: {{ include "raft.firstPods" (list .root ".$(DOMAIN)") | quote }} }
{{- if not $v.application.enabled }}
- { name: OrleansRaft__AutoJoin, value: "true" }
- { name: OrleansRaft__Data, value: /data }
- { name: OrleansRaft__HealthPort, value: "8080" }
{{- else if .stores }}
- { name: OrleansRaft__DataDirectory, value: /data }
{{- else }}
- { name: OrleansRaft__StoresData, value: "false" }
{{- end }}
- { name: OrleansRaft__TlsCert, value: /etc/orleans-raft/tls/tls.crt }
- { name: OrleansRaft__TlsKey, value: /etc/orleans-raft/tls/tls.key }
- { name: OrleansRaft__TlsCa, value: /etc/orleans-raft/tls/ca.crt }
- { name: OrleansRaft__TlsSiloNames, value: {{ $v.tls.siloName | quote }} }
- { name: OrleansRaft__AdminTokenFile, value: /etc/orleans-raft/tokens/admin }
{{- if not $v.application.enabled }}
- { name: OrleansRaft__TokenFile, value: /etc/orleans-raft/tokens/admin }
{{- end }}
{{- if and .stores $v.zones.fromPodLabel }}
- name: OrleansRaft__Zone
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
{{- end }}
{{- $optional := dict
    "Replicas" (and (ne (int $v.copies) 3) $v.copies)
    "Http" (and $v.page.enabled 8443)
    "TlsOptionalClientCert" $v.tls.optionalClientCert
    "DataTokenFile" (and $v.tokens.data "/etc/orleans-raft/tokens/data")
    "Backup__To" $v.backup.to
    "Backup__Continuous" $v.backup.continuous
    "Backup__Every" (and $v.backup.to (not $v.backup.continuous) $v.backup.every)
    "Backup__Keep" (and $v.backup.to $v.backup.keep)
    "Backup__KeyFile" (and $v.backup.keySecretName "/etc/orleans-raft/backup/key")
    "RestoreFrom" $v.backup.restoreFrom
    "Follow" $v.standby.follow }}
{{- range $key, $value := $optional }}
{{- if $value }}
- { name: OrleansRaft__{{ $key }}, value: {{ $value | toString | quote }} }
{{- end }}
{{- end }}
{{- with $v.env }}
{{ toYaml . }}
{{- end }}
{{- end }}
