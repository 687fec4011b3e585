# Alert rules for Prometheus. They expect one job for each cluster; see docs/operate/monitoring.md.
groups:
  - name: orleans-raft
    rules:
      - alert: RaftSiloDown
        expr: max by (job) (raft_down_nodes) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A silo of {{ $labels.job }} is down."
          description: "Start it again. The other silos' logs and 'kv status' name it."
      - alert: RaftGroupsLackReplicas
        expr: max by (job) (raft_degraded_groups) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Groups of {{ $labels.job }} lack a replica, so one more failure could stop them."
          description: "Start the silo that is down, or a new one."
      - alert: RaftGroupsUnavailable
        expr: raft_unavailable_groups > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of some groups, so calls for their keys fail."
          description: "Start the silos that are down, or repair the network. If their disks are lost, see 'kv recover'."
      - alert: RaftNoLeader
        expr: raft_leaderless_replicas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Replicas on {{ $labels.instance }} know no leader."
          description: "See 'kv status' for the groups, and for the silos that do not answer."
      - alert: RaftReplicaStopped
        expr: raft_stopped_replicas > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A replica on {{ $labels.instance }} has stopped."
          description: "Find the cause in the silo's log, and restart the silo."
      - alert: RaftReplicasDiffer
        expr: increase(raft_digest_mismatches_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas of a group that {{ $labels.instance }} leads held different data."
          description: "Run 'kv check', and test the disks and the memory of the silo that differed."
      - alert: RaftDiskLow
        expr: >-
          raft_disk_free_bytes < 4 * raft_disk_reserve_bytes
          or predict_linear(raft_disk_free_bytes[1h], 6 * 3600) < raft_disk_reserve_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within six hours."
          description: "Add space or silos, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
      - alert: RaftDiskFull
        expr: raft_disk_free_bytes < raft_disk_reserve_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes, because its disk is full."
          description: "Add space, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
      - alert: RaftMemoryLow
        expr: raft_memory_room_bytes < 0.1 * raft_memory_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little memory left for data, and refuses writes when it has none."
          description: "Add memory or silos, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
      - alert: RaftDiskStalled
        expr: raft_flush_stall_seconds > 2
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk or database of {{ $labels.instance }} does not finish a flush."
          description: "Check the disk, and restart the silo."
      - alert: RaftDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(raft_flush_duration_seconds_bucket[5m]))) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "One flush in a hundred takes more than 250 ms on {{ $labels.instance }}."
          description: "Give the silo a faster disk, or one of its own."
      - alert: RaftOverloaded
        expr: max by (job, instance) (raft_overloaded_nodes) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Calls wait for {{ $labels.instance }}, because it is overloaded."
          description: "'kv status' names the resource that is the limit."
      - alert: RaftSiloSlow
        expr: raft_slow_nodes > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers much later than the other silos."
          description: "Check its host and its network."
      - alert: RaftRequestsFail
        expr: >-
          sum by (job) (rate(raft_request_duration_seconds_count{outcome=~"Unavailable|Unknown|OutcomeUnknown|Busy|UnexpectedError|.*Full"}[5m]))
          > 0.05 * sum by (job) (rate(raft_request_duration_seconds_count[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 5% of the requests to {{ $labels.job }} fail."
          description: "See the outcomes in the dashboard, and 'kv status'."
      - alert: RaftBackupFails
        expr: max by (job) (raft_backup_failed_attempts) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Scheduled backups of {{ $labels.job }} fail."
          description: "See the reason in 'kv backups'."
      # Set this to about twice Backup:Every.
      - alert: RaftBackupOld
        expr: max by (job) (raft_backup_age_seconds) > 2 * 86400
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The last good backup of {{ $labels.job }} is more than two days old."
          description: "See 'kv backups'."
      # Set this above Backup:ShipEvery.
      - alert: RaftWritesAtRisk
        expr: max by (job) (raft_backup_at_risk_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The continuous backup of {{ $labels.job }} is more than a minute behind."
          description: "See the reason in 'kv backups'."
      - alert: RaftStandbyBehind
        expr: max by (job) (raft_standby_behind_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.job }} is more than a minute behind its destination."
          description: "See the reason in 'kv status'."
      - alert: RaftStreamLag
        expr: max by (job) (raft_stream_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Events in {{ $labels.job }} have waited for more than five minutes."
          description: "Find the subscriber with 'kv streams' and the silos' logs."
      - alert: RaftStreamDeadLetters
        expr: sum by (job) (increase(raft_stream_dead_letters_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Events in {{ $labels.job }} have become dead letters."
          description: "See 'kv streams dead'."
      - alert: RaftStreamEventsLost
        expr: sum by (job) (increase(raft_stream_losses_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Undelivered events in {{ $labels.job }} were removed."
          description: "A subscriber was given up. The silos' logs name its streams."
