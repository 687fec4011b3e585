{{/* A silo's pod. Takes a dictionary of "root" and "stores". deploy/kubernetes/statefulset.yaml gives the reasons. */}}
{{- define "raft.pod" -}}
{{- $v := .root.Values }}
{{- $app := $v.application.enabled }}
{{- $live := ternary $v.application.livePath "/health/live" $app -}}
metadata:
  labels:
    app.kubernetes.io/name: {{ printf "%s%s" .root.Release.Name (ternary "" "-other" .stores) | quote }}
    {{- include "raft.all" .root | nindent 4 }}
    {{- with $v.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with $v.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  terminationGracePeriodSeconds: {{ ternary 90 30 .stores }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with $v.serviceAccountName }}
  serviceAccountName: {{ quote . }}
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
  securityContext:
    runAsNonRoot: true
    runAsUser: 1654
    runAsGroup: 1654
    fsGroup: 1654
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  {{- if .stores }}
  {{- if $v.oneSiloPerNode }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: { {{ include "raft.storing" .root }} }
  {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $v.zones.required }}
      labelSelector:
        matchLabels: { {{ include "raft.storing" .root }} }
  {{- end }}
  containers:
    - name: silo
      {{- if contains "@" $v.image.repository }}
      image: {{ $v.image.repository | quote }}
      {{- else }}
      image: "{{ $v.image.repository }}:{{ $v.image.tag | default .root.Chart.AppVersion }}"
      {{- end }}
      imagePullPolicy: {{ $v.image.pullPolicy }}
      env:
        {{- include "raft.env" . | nindent 8 }}
      {{- with $v.backup.credentialsSecretName }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      ports:
        - { name: seed, containerPort: 11110 }
        - { name: silo, containerPort: 11111 }
        - { name: gateway, containerPort: 30000 }
        - { name: health, containerPort: 8080 }
        {{- if $v.page.enabled }}
        - { name: page, containerPort: 8443 }
        {{- end }}
      # An application opens its port only when its silo has found its cluster and read its data.
      startupProbe:
        httpGet: { path: {{ quote $live }}, port: health }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: {{ ternary 1800 60 $app }}
      livenessProbe:
        httpGet: { path: {{ quote $live }}, port: health }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: { path: {{ ternary $v.application.readyPath "/health/caught-up" $app | quote }}, port: health }
        periodSeconds: 2
        timeoutSeconds: 5
        successThreshold: {{ ternary 6 1 .stores }}
        failureThreshold: 3
      {{- if .stores }}
      lifecycle:
        preStop:
          httpGet: { path: {{ ternary $v.application.mayStopPath "/health/may-stop" $app | quote }}, port: health }
      {{- end }}
      resources: {{ toJson $v.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: {{ not $app }}
        capabilities:
          drop: [ALL]
      volumeMounts:
        {{- if .stores }}
        - { name: data, mountPath: /data }
        {{- end }}
        - { name: tmp, mountPath: /tmp }
        - { name: tls, mountPath: /etc/orleans-raft/tls, readOnly: true }
        - { name: tokens, mountPath: /etc/orleans-raft/tokens, readOnly: true }
        {{- if $v.backup.keySecretName }}
        - { name: backup-key, mountPath: /etc/orleans-raft/backup, readOnly: true }
        {{- end }}
        {{- if $v.backup.claimName }}
        - { name: backups, mountPath: /backups }
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    - { name: tls, secret: { secretName: {{ include "raft.tlsSecret" .root | quote }}, defaultMode: 288 } }
    - { name: tokens, secret: { secretName: {{ include "raft.tokensSecret" .root | quote }}, defaultMode: 288 } }
    {{- with $v.backup.keySecretName }}
    - { name: backup-key, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
    {{- end }}
    {{- with $v.backup.claimName }}
    - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
    {{- end }}
{{- end }}
