{{/* A silo's pod. Takes a dictionary of "root" and "stores". deploy/kubernetes/statefulset.yaml gives the reasons. */}}
{{- define "raft.pod" -}}
{{- $v := .root.Values }}
{{- $app := $v.application.enabled }}
{{- $has := include "raft.security" .root | fromJson }}
{{- $backupKey := include "raft.unlessNone" $v.backup.keySecretName }}
{{- $live := dict "path" (ternary $v.application.livePath "/health/live" $app) "port" "health" }}
{{- $ready := dict "path" (ternary $v.application.readyPath "/health/caught-up" $app) "port" "health" }}
{{- $labels := include (ternary "raft.storing" "raft.other" .stores) .root | fromJson -}}
metadata:
  labels: {{ mergeOverwrite dict ($v.commonLabels | default dict) ($v.podLabels | default dict) $labels | toJson }}
  {{- with $v.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  terminationGracePeriodSeconds: {{ $v.terminationGracePeriodSeconds | default (ternary 90 30 .stores) | int }}
  automountServiceAccountToken: {{ ($v.serviceAccount).automount | default false }}
  enableServiceLinks: false
  {{- with include "raft.serviceAccount" .root }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with $v.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- with $v.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with $v.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- with $v.tolerations }}
  tolerations: {{ toJson . }}
  {{- end }}
  {{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch"
      "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- if not $v.platformAssignsUser }}
  {{- $_ := merge $security (dict "runAsUser" 1654 "runAsGroup" 1654 "fsGroup" 1654) }}
  {{- end }}
  securityContext: {{ include "raft.override" (list $security $v.podSecurityContext) }}
  {{- include "raft.scheduling" (dict "root" .root "stores" .stores "labels" $labels) | trim | nindent 2 }}
  {{- with $v.initContainers }}
  initContainers: {{ toJson . }}
  {{- end }}
  containers:
    - name: silo
      image: {{ include "raft.image" .root | quote }}
      imagePullPolicy: {{ $v.image.pullPolicy }}
      env:
        {{- include "raft.env" . | trim | nindent 8 }}
      {{- if or $v.backup.credentialsSecretName $v.envFrom }}
      envFrom:
        {{- with $v.backup.credentialsSecretName }}
        - secretRef: { name: {{ quote . }} }
        {{- end }}
        {{- range $v.envFrom }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
      ports:
        - { name: seed, containerPort: 11110 }
        - { name: silo, containerPort: 11111 }
        - { name: gateway, containerPort: 30000 }
        - { name: health, containerPort: 8080 }
        {{- if $v.page.enabled }}
        - { name: page, containerPort: {{ include "raft.pagePort" .root }} }
        {{- end }}
      {{- /* An application opens its port only when its silo has found its cluster and read its data. */}}
      startupProbe: {{ include "raft.override" (list (dict "httpGet" $live
          "periodSeconds" 2 "timeoutSeconds" 5 "failureThreshold" (ternary 1800 60 $app)) $v.startupProbe) }}
      livenessProbe: {{ include "raft.override" (list (dict "httpGet" $live
          "periodSeconds" 10 "timeoutSeconds" 5 "failureThreshold" 6) $v.livenessProbe) }}
      readinessProbe: {{ include "raft.override" (list (dict "httpGet" $ready "successThreshold" (ternary 6 1 .stores)
          "periodSeconds" 2 "timeoutSeconds" 5 "failureThreshold" 3) $v.readinessProbe) }}
      {{- if .stores }}
      lifecycle:
        preStop:
          httpGet: { path: {{ ternary $v.application.mayStopPath "/health/may-stop" $app | quote }}, port: health }
      {{- end }}
      resources: {{ toJson $v.resources }}
      securityContext: {{ include "raft.override" (list (dict "allowPrivilegeEscalation" false
          "readOnlyRootFilesystem" (not $app) "capabilities" (dict "drop" (list "ALL"))) $v.securityContext) }}
      volumeMounts:
        {{- if .stores }}
        - { name: data, mountPath: /data }
        {{- end }}
        - { name: tmp, mountPath: /tmp }
        - { name: raft-secret, mountPath: /etc/orleans-raft/secret, readOnly: true }
        {{- if $has.tls }}
        - { name: tls, mountPath: /etc/orleans-raft/tls, readOnly: true }
        {{- end }}
        {{- if $has.tokens }}
        - { name: tokens, mountPath: /etc/orleans-raft/tokens, readOnly: true }
        {{- end }}
        {{- if $backupKey }}
        - { name: backup-key, mountPath: /etc/orleans-raft/backup, readOnly: true }
        {{- end }}
        {{- if $v.backup.claimName }}
        - { name: backups, mountPath: /backups }
        {{- end }}
        {{- range $v.volumeMounts }}
        - {{ toJson . }}
        {{- end }}
    {{- range $v.extraContainers }}
    - {{ toJson . }}
    {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    - { name: raft-secret, secret: { secretName: {{ include "raft.clusterSecret" .root | quote }}, defaultMode: 288 } }
    {{- if $has.tls }}
    - { name: tls, secret: { secretName: {{ include "raft.tlsSecret" .root | quote }}, defaultMode: 288 } }
    {{- end }}
    {{- if $has.tokens }}
    - { name: tokens, secret: { secretName: {{ include "raft.tokensSecret" .root | quote }}, defaultMode: 288 } }
    {{- end }}
    {{- with $backupKey }}
    - { name: backup-key, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
    {{- end }}
    {{- with $v.backup.claimName }}
    - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
    {{- end }}
    {{- range $v.volumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* Where a pod may run. Takes a dictionary of "root", "stores", and the "labels" of pods of its kind. */}}
{{- define "raft.scheduling" -}}
{{- $v := .root.Values }}
{{- $selector := dict "matchLabels" .labels }}
{{- $affinity := deepCopy ($v.affinity | default dict) }}
{{- if and .stores $v.oneSiloPerNode }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $_ := set $affinity "podAntiAffinity"
    (set $apart $required (prepend (get $apart $required | default list) $term)) }}
{{- end }}
{{- $zone := "topology.kubernetes.io/zone" }}
{{- $spread := list }}
{{- $spreadsZones := false }}
{{- range $v.topologySpreadConstraints }}
{{- $spread = append $spread (set (deepCopy .) "labelSelector" (.labelSelector | default $selector)) }}
{{- $spreadsZones = or $spreadsZones (eq .topologyKey $zone) }}
{{- end }}
{{- if and .stores (not $spreadsZones) }}
{{- $spread = prepend $spread (dict "topologyKey" $zone "maxSkew" 1 "labelSelector" $selector
    "whenUnsatisfiable" (ternary "DoNotSchedule" "ScheduleAnyway" $v.zones.required)) }}
{{- end }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- with $spread }}
topologySpreadConstraints: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The chart's own fields, overridden by a value that may be absent. Takes a list of both, and gives JSON. */}}
{{- define "raft.override" -}}
{{ mergeOverwrite (first .) (last . | default dict) | toJson }}
{{- end }}
