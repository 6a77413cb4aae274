# Alert rules for Prometheus: name this file under rule_files. The job's name must begin with "jangada". Targets that
# agree in the labels cluster, job, namespace and service, as far as they have them, are one cluster.
# critical: clients are refused. warning: they are served, with less safety or speed.
#
# Every node counts the partitions of the whole cluster. One that knows no controller may be cut off, and is left out.
groups:
  - name: jangada
    rules:
      # A pod without an address is no target, and has no series `up`. So a cluster is expected for a day after its last one.
      - alert: JangadaClusterDown
        expr: >-
          max by (cluster, job, namespace, service) (max_over_time(up{job=~"jangada.*"}[1d]))
          unless max by (cluster, job, namespace, service) (up{job=~"jangada.*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node answers Prometheus."
          description: "Run `jangada status` for the cause."

      - alert: JangadaNoController
        expr: max by (cluster, job, namespace, service) (jangada_controller_known) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no controller."
          description: "Most nodes are down or cannot reach each other. Run `jangada status` for the cause."

      - alert: JangadaPartitionsWithoutLeader
        expr: >-
          max by (cluster, job, namespace, service)
          (jangada_partitions_without_leader and jangada_controller_known == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither written nor read."
          description: "Run `jangada status` for the cause."

      - alert: JangadaPartitionsReadOnly
        expr: >-
          max by (cluster, job, namespace, service)
          (jangada_partitions_read_only and jangada_controller_known == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse records."
          description: "Disks are full. Add space, lower a retention or delete a topic."

      - alert: JangadaPartitionsShortOfReplicas
        expr: >-
          max by (cluster, job, namespace, service)
          (jangada_partitions_short_of_replicas and jangada_controller_known == 1) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are short of replicas."
          description: "Stop no further node. Run `jangada status` for the cause."

      # The second part finds nodes that are no target: all nodes that answer miss more nodes than Prometheus does.
      - alert: JangadaNodeDown
        expr: >-
          up{job=~"jangada.*"} == 0
          or min by (cluster, job, namespace, service) (jangada_nodes{state="dead"})
          > sum by (cluster, job, namespace, service) (1 - up{job=~"jangada.*"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.instance }}{{ . }} does not answer Prometheus.{{ else }}The cluster misses {{ $value }} of its nodes.{{ end }}
          description: "Run `jangada status` for the cause."

      - alert: JangadaNodeNotReady
        expr: jangada_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready."
          description: "Its page /readyz says why."

      - alert: JangadaNodeRestarting
        expr: resets(jangada_uptime_seconds[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} restarted {{ $value }} times in 30 minutes."
          description: "The last line of its log before each start says why it ended."

      - alert: JangadaUpgradeUnfinished
        expr: >-
          count by (cluster, job, namespace, service)
          (count by (cluster, job, namespace, service, version) (jangada_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The nodes run {{ $value }} different versions."
          description: "`jangada cluster nodes` shows them. Finish the upgrade; on Kubernetes, repeat `helm upgrade`."

      - alert: JangadaDiskFull
        expr: jangada_disk_accepts_records == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full."
          description: "Add space, lower a retention or delete a topic."

      - alert: JangadaDiskFillingUp
        expr: >-
          jangada_disk_free_bytes / jangada_disk_total_bytes < 0.25
          and predict_linear(jangada_disk_free_bytes[1h], 6 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within six hours."
          description: "Add space, lower a retention or delete a topic."

      - alert: JangadaDiskHung
        expr: jangada_sync_under_way_seconds > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs."
          description: "Read the kernel's log there, and stop the node if it lasts."

      - alert: JangadaDiskSlow
        expr: rate(jangada_sync_duration_seconds_sum[5m]) / rate(jangada_sync_duration_seconds_count[5m]) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A sync on {{ $labels.instance }} takes {{ $value | humanizeDuration }}."
          description: "Look for other load on the disk, and read the kernel's log."

      # Damage that a start finds is counted before the first scrape, so it shows as no increase.
      - alert: JangadaDataDamaged
        expr: >-
          increase(jangada_damage_found_total[1h]) > 0
          or (jangada_damage_found_total > 0 and jangada_uptime_seconds < 3600)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damaged data."
          description: "The other replicas restore it. Check the disk (dmesg, SMART); replace it if this recurs."

      - alert: JangadaRecordsLost
        expr: jangada_store_lost_entries > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds damaged data of which no replica has a sound copy."
          description: "`jangada status` names the offsets, and `jangada recover` gives them up. Check the disks."

      - alert: JangadaClockWrong
        expr: abs(jangada_clock_ahead_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}."
          description: "The node deletes nothing by age. Set its clock, and check its time service."

      - alert: JangadaCertificateExpiring
        expr: jangada_tls_certificate_days_left < 30 >= 7
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanize }} days."
          description: "Renew it (`jangada cert renew`) and replace the file; no restart is needed."

      - alert: JangadaCertificateAlmostExpired
        expr: jangada_tls_certificate_days_left < 7
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than a week left."
          description: "After that no client or node can connect. Renew it (`jangada cert renew`) and replace the file."

      - alert: JangadaCertificateFilesRefused
        expr: jangada_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its changed TLS files."
          description: "It keeps the old certificate, but would not start again. Its log names the file and the reason."

      - alert: JangadaProviderKeysStale
        expr: jangada_oidc_keys_current == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of {{ $labels.issuer }}."
          description: "It refuses tokens of new keys, and still accepts withdrawn ones. `jangada status` names the cause."

      - alert: JangadaGroupLagging
        expr: max by (cluster, job, namespace, service, group) (jangada_group_lag_seconds) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind."
          description: "Its consumers are slow or have stopped; `jangada group describe` shows where."

      - alert: JangadaGroupMissedRecords
        expr: max by (cluster, job, namespace, service) (jangada_groups_missed_records) > 0
        labels: {severity: warning}
        annotations:
          summary: "Records were deleted before a consumer group read them."
          description: "`jangada status` names the group. Keep records for longer, or read faster."

      - alert: JangadaTransactionOpen
        expr: max by (cluster, job, namespace, service) (jangada_oldest_transaction_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}."
          description: "Readers of committed records wait for it. `jangada status` names it and says what to do."

      - alert: JangadaCompactionFailing
        expr: jangada_compaction_failed_replicas > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails to compact {{ $value }} partitions."
          description: "They keep their old values and tombstones. `jangada status` names the cause."

      - alert: JangadaCompactionBehind
        expr: jangada_compaction_pending_seconds > 3600 and jangada_compaction_failed_replicas == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A compaction on {{ $labels.instance }} has been due for {{ $value | humanizeDuration }}."
          description: "Compacted topics grow meanwhile. Raise compaction.max_bytes_per_second, or add nodes."

      - alert: JangadaBackupEnded
        expr: sum by (cluster, job, namespace, service) (increase(jangada_troubles_total{kind="backup_ended"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has had a backup, and nodes now run without object_storage.url."
          description: "They upload nothing. Set the option again, or set it to `disabled` if the backup is meant to end."

      # The backup's series exist only on nodes with a bucket.
      - alert: JangadaBackupFailing
        expr: jangada_backup_stalled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The uploads of {{ $labels.instance }} to the bucket, or its part of a restore, are stalled."
          description: "The backup ages, and tiered topics fill the disks. `jangada bucket status` names the cause."

      - alert: JangadaBackupOld
        expr: max by (cluster, job, namespace, service) (jangada_backup_age_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup is {{ $value | humanizeDuration }} old."
          description: "A restore would lose what came since. `jangada bucket status` shows which node is behind."

      - alert: JangadaBackupIncomplete
        expr: sum by (cluster, job, namespace, service) (jangada_backup_incomplete_partitions) > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The bucket still lacks the history of {{ $value }} partitions."
          description: "A restore would lack it too. Look at object_storage.max_bytes_per_second and `jangada bucket status`."

      - alert: JangadaBackupNotUploading
        expr: >-
          max by (cluster, job, namespace, service) (jangada_backup_uploading) == 0
          and max by (cluster, job, namespace, service) (jangada_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has a bucket, but backs nothing up."
          description: "It may be a rehearsal, or another cluster has taken the backup over. `jangada bucket status` says why."

      - alert: JangadaBackupLacksNodes
        expr: >-
          count by (cluster, job, namespace, service) (jangada_ready)
          - count by (cluster, job, namespace, service) (jangada_backup_uploading) > 0
        for: 25m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes have no bucket, although others have."
          description: "The partitions that they lead are not backed up. Set object_storage.url on all nodes."

      - alert: JangadaBackupDamaged
        expr: max by (cluster, job, namespace, service) (jangada_backup_faults) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} objects of the backup are missing or damaged."
          description: "`jangada bucket verify` names them, and says what to do."

      # The mirrors' series exist only while a topic is mirrored.
      - alert: JangadaMirrorStopped
        expr: >-
          sum by (cluster, job, namespace, service) (
            jangada_mirror_stopped_partitions + jangada_mirror_silent_partitions) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are no longer mirrored."
          description: "Their copies fall behind the source. `jangada mirror status` says why."

      - alert: JangadaMirrorBehind
        expr: >-
          max by (cluster, job, namespace, service) (jangada_mirror_lag_seconds) > 600
          unless sum by (cluster, job, namespace, service) (
            jangada_mirror_stopped_partitions + jangada_mirror_silent_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A mirror is {{ $value | humanizeDuration }} behind its source."
          description: "That is normal during the first copy. Later, look at `jangada mirror status` and at quotas."

      - alert: JangadaMirrorOffsetsBehind
        expr: >-
          max by (cluster, job, namespace, service) (jangada_mirror_offsets_age_seconds) > 300
          unless sum by (cluster, job, namespace, service) (
            jangada_mirror_stopped_partitions + jangada_mirror_silent_partitions) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The mirrored offsets of consumer groups are {{ $value | humanizeDuration }} old."
          description: "After a failover the groups would go back that far. `jangada mirror status` says why."

      - alert: JangadaMirrorOmits
        expr: sum by (cluster, job, namespace, service) (jangada_mirror_omissions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A mirror does not copy some of the topics or groups that it has selected."
          description: "A failover would lack them. `jangada mirror status` names them, and says what to do."

      - alert: JangadaMirrorKeepsRecords
        expr: sum by (cluster, job, namespace, service) (jangada_mirror_kept_offsets) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A mirror may have the last copy of {{ $value }} records, which its source no longer has."
          description: "`jangada mirror status` names the partitions. `jangada mirror trim` deletes the records."

      - alert: JangadaMirrorIncomplete
        expr: >-
          sum by (cluster, job, namespace, service) (
            jangada_mirror_missed_offsets + jangada_mirror_unverified_partitions) > 0
        labels: {severity: warning}
        annotations:
          summary: "The source has deleted records or tombstones before they were mirrored."
          description: "`jangada mirror status` names the partitions, and says what to do."
