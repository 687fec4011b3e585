# Each alert is quiet during nine healthy minutes, and fires after the fault. Run: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - interval: 1m
    input_series:
      - {series: 'raft_down_nodes{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftSiloDown, eval_time: 9m}
      - alertname: RaftSiloDown
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "A silo of shop is down."
              description: "Start it again. The other silos' logs and 'kv status' name it."
  - interval: 1m
    input_series:
      - {series: 'raft_degraded_groups{job="shop", instance="s1"}', values: 0x9 5x60}
    alert_rule_test:
      - {alertname: RaftGroupsLackReplicas, eval_time: 9m}
      - alertname: RaftGroupsLackReplicas
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "Groups of shop lack a replica, so one more failure could stop them."
              description: "Start the silo that is down, or a new one."
  - interval: 1m
    input_series:
      - {series: 'raft_unavailable_groups{job="shop", instance="s1"}', values: 0x9 5x60}
    alert_rule_test:
      - {alertname: RaftGroupsUnavailable, eval_time: 9m}
      - alertname: RaftGroupsUnavailable
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "s1 reaches no majority of some groups, so calls for their keys fail."
              description: "Start the silos that are down, or repair the network. If their disks are lost, see 'kv recover'."
  - interval: 1m
    input_series:
      - {series: 'raft_leaderless_replicas{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftNoLeader, eval_time: 9m}
      - alertname: RaftNoLeader
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "Replicas on s1 know no leader."
              description: "See 'kv status' for the groups, and for the silos that do not answer."
  - interval: 1m
    input_series:
      - {series: 'raft_stopped_replicas{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftReplicaStopped, eval_time: 9m}
      - alertname: RaftReplicaStopped
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "A replica on s1 has stopped."
              description: "Find the cause in the silo's log, and restart the silo."
  - interval: 1m
    input_series:
      - {series: 'raft_digest_mismatches_total{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftReplicasDiffer, eval_time: 9m}
      - alertname: RaftReplicasDiffer
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "Replicas of a group that s1 leads held different data."
              description: "Run 'kv check', and test the disks and the memory of the silo that differed."
  - interval: 1m
    input_series:
      - {series: 'raft_disk_free_bytes{job="shop", instance="s1"}', values: 100000x9 99000-500x60}
      - {series: 'raft_disk_reserve_bytes{job="shop", instance="s1"}', values: 100x70}
    alert_rule_test:
      - {alertname: RaftDiskLow, eval_time: 9m}
      - alertname: RaftDiskLow
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: s1}
            exp_annotations:
              summary: "The disk of s1 is nearly full, or will be within six hours."
              description: "Add space or silos, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
  - interval: 1m
    input_series:
      - {series: 'raft_disk_free_bytes{job="shop", instance="s1"}', values: 1000x9 99x60}
      - {series: 'raft_disk_reserve_bytes{job="shop", instance="s1"}', values: 100x70}
    alert_rule_test:
      - {alertname: RaftDiskFull, eval_time: 9m}
      - alertname: RaftDiskFull
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "s1 refuses writes, because its disk is full."
              description: "Add space, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
  - interval: 1m
    input_series:
      - {series: 'raft_memory_room_bytes{job="shop", instance="s1"}', values: 600x9 50x60}
      - {series: 'raft_memory_limit_bytes{job="shop", instance="s1"}', values: 1000x70}
    alert_rule_test:
      - {alertname: RaftMemoryLow, eval_time: 9m}
      - alertname: RaftMemoryLow
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: s1}
            exp_annotations:
              summary: "s1 has little memory left for data, and refuses writes when it has none."
              description: "Add memory or silos, or delete keys. On Kubernetes, see docs/operate/kubernetes.md#larger-volumes."
  - interval: 1m
    input_series:
      - {series: 'raft_flush_stall_seconds{job="shop", instance="s1"}', values: 0x9 30+60x60}
    alert_rule_test:
      - {alertname: RaftDiskStalled, eval_time: 9m}
      - alertname: RaftDiskStalled
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop, instance: s1}
            exp_annotations:
              summary: "The disk or database of s1 does not finish a flush."
              description: "Check the disk, and restart the silo."
  - interval: 1m
    input_series:
      - {series: 'raft_flush_duration_seconds_bucket{job="shop", instance="s1", le="0.25"}', values: 0+100x9 900x60}
      - {series: 'raft_flush_duration_seconds_bucket{job="shop", instance="s1", le="1"}', values: 0+100x70}
      - {series: 'raft_flush_duration_seconds_bucket{job="shop", instance="s1", le="+Inf"}', values: 0+100x70}
    alert_rule_test:
      - {alertname: RaftDiskSlow, eval_time: 9m}
      - alertname: RaftDiskSlow
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: s1}
            exp_annotations:
              summary: "One flush in a hundred takes more than 250 ms on s1."
              description: "Give the silo a faster disk, or one of its own."
  - interval: 1m
    input_series:
      - {series: 'raft_request_duration_seconds_count{job="shop", instance="s1", outcome="Answered"}', values: 0+100x70}
      - {series: 'raft_request_duration_seconds_count{job="shop", instance="s1", outcome="Conflict"}', values: 0+50x70}
      - {series: 'raft_request_duration_seconds_count{job="shop", instance="s1", outcome="Unavailable"}', values: 0x9 20+20x60}
    alert_rule_test:
      - {alertname: RaftRequestsFail, eval_time: 9m}
      - alertname: RaftRequestsFail
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop}
            exp_annotations:
              summary: "More than 5% of the requests to shop fail."
              description: "See the outcomes in the dashboard, and 'kv status'."
  - interval: 1m
    input_series:
      - {series: 'raft_backup_failed_attempts{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftBackupFails, eval_time: 9m}
      - alertname: RaftBackupFails
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "Scheduled backups of shop fail."
              description: "See the reason in 'kv backups'."
  - interval: 1m
    input_series:
      - {series: 'raft_backup_age_seconds{job="shop", instance="s1"}', values: 60x9 200000x60}
    alert_rule_test:
      - {alertname: RaftBackupOld, eval_time: 9m}
      - alertname: RaftBackupOld
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop}
            exp_annotations:
              summary: "The last good backup of shop is more than two days old."
              description: "See 'kv backups'."
  - interval: 1m
    input_series:
      - {series: 'raft_backup_at_risk_seconds{job="shop", instance="s1"}', values: 1x9 400x60}
    alert_rule_test:
      - {alertname: RaftWritesAtRisk, eval_time: 9m}
      - alertname: RaftWritesAtRisk
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop}
            exp_annotations:
              summary: "The continuous backup of shop is more than a minute behind."
              description: "See the reason in 'kv backups'."
  - interval: 1m
    input_series:
      - {series: 'raft_standby_behind_seconds{job="shop", instance="s1"}', values: 1x9 400x60}
    alert_rule_test:
      - {alertname: RaftStandbyBehind, eval_time: 9m}
      - alertname: RaftStandbyBehind
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "The standby shop is more than a minute behind its destination."
              description: "See the reason in 'kv status'."
  - interval: 1m
    input_series:
      - {series: 'raft_stream_lag_seconds{job="shop", instance="s1"}', values: 0x9 400x60}
    alert_rule_test:
      - {alertname: RaftStreamLag, eval_time: 9m}
      - alertname: RaftStreamLag
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "Events in shop have waited for more than five minutes."
              description: "Find the subscriber with 'kv streams' and the silos' logs."
  - interval: 1m
    input_series:
      - {series: 'raft_stream_dead_letters_total{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftStreamDeadLetters, eval_time: 9m}
      - alertname: RaftStreamDeadLetters
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop}
            exp_annotations:
              summary: "Events in shop have become dead letters."
              description: "See 'kv streams dead'."
  - interval: 1m
    input_series:
      - {series: 'raft_stream_losses_total{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftStreamEventsLost, eval_time: 9m}
      - alertname: RaftStreamEventsLost
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: shop}
            exp_annotations:
              summary: "Undelivered events in shop were removed."
              description: "A subscriber was given up. The silos' logs name its streams."
  - interval: 1m
    input_series:
      - {series: 'raft_overloaded_nodes{job="shop", instance="s1", resource="disk"}', values: 0x9 1x60}
      - {series: 'raft_overloaded_nodes{job="shop", instance="s1", resource="processor"}', values: 0x69}
    alert_rule_test:
      - {alertname: RaftOverloaded, eval_time: 9m}
      - alertname: RaftOverloaded
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: s1}
            exp_annotations:
              summary: "Calls wait for s1, because it is overloaded."
              description: "'kv status' names the resource that is the limit."
  - interval: 1m
    input_series:
      - {series: 'raft_slow_nodes{job="shop", instance="s1"}', values: 0x9 1x60}
    alert_rule_test:
      - {alertname: RaftSiloSlow, eval_time: 9m}
      - alertname: RaftSiloSlow
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: s1}
            exp_annotations:
              summary: "s1 answers much later than the other silos."
              description: "Check its host and its network."
