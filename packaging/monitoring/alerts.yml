# Rules for Prometheus. They expect that the scrape job is named `seawall`, and an interval of 15 s or less.
# Each alert judges one node, so one job may hold many deployments. `runbook` names the paragraph that says what to do.
groups:
  - name: seawall-nodes
    rules:
      # A dead node cannot report redis_up 0, which dashboards and alerts for redis_exporter look for.
      - record: redis_up
        expr: up{job="seawall"} == 0

      - alert: SeawallDown
        expr: up{job="seawall"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} does not answer Prometheus'
          runbook: docs/alerts.md#seawalldown

      - alert: SeawallNotReady
        expr: seawall_ready{job="seawall"} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has not been ready for ten minutes'
          runbook: docs/alerts.md#seawallnotready

      - alert: SeawallRestartsRepeatedly
        expr: resets(redis_uptime_in_seconds{job="seawall"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has restarted {{ $value }} times in half an hour'
          runbook: docs/alerts.md#seawallrestartsrepeatedly

      - alert: SeawallWritesDelayed
        expr: seawall_writes_delayed{job="seawall"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'Writes wait at {{ $labels.instance }}: {{ $labels.reason }}'
          runbook: docs/alerts.md#seawallwritesdelayed

      # The other kinds of work are meant to take long.
      - alert: SeawallBackgroundWorkBehind
        expr: seawall_background_backlog_seconds{job="seawall", work=~"expiry|eviction|freeing"} > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Background work is behind at {{ $labels.instance }}: {{ $labels.work }}'
          runbook: docs/alerts.md#seawallbackgroundworkbehind

      # A cache is meant to be full, so a node that evicts keys does not count. Nor does one that can make values cold.
      - alert: SeawallMemoryNearlyFull
        expr: >-
          redis_memory_used_bytes{job="seawall"} / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
          unless on (job, instance) seawall_flex_status{status="ok"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxmemory'
          runbook: docs/alerts.md#seawallmemorynearlyfull

      # The counter does not exist before the first error, and `increase` misses that step.
      - alert: SeawallOutOfMemory
        expr: >-
          increase(redis_errors_total{job="seawall", err="OOM"}[2m]) > 0
          or (redis_errors_total{job="seawall", err="OOM"} unless redis_errors_total offset 2m)
          and on (job, instance) (up offset 2m == 1)
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} refuses writes because it has reached maxmemory'
          runbook: docs/alerts.md#seawalloutofmemory

      - alert: SeawallMachineMemoryNearlyFull
        expr: redis_memory_used_rss_bytes{job="seawall"} / (redis_total_system_memory_bytes > 0) > 0.9
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory of its machine'
          runbook: docs/alerts.md#seawallmachinememorynearlyfull

      - alert: SeawallTooManyClients
        expr: redis_connected_clients{job="seawall"} / redis_config_maxclients > 0.9
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of maxclients'
          runbook: docs/alerts.md#seawalltoomanyclients

      - alert: SeawallConnectionsRejected
        expr: increase(redis_rejected_connections_total{job="seawall"}[2m]) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} rejects connections'
          runbook: docs/alerts.md#seawallconnectionsrejected

      - alert: SeawallCertificateExpires
        expr: seawall_certificate_expiry_timestamp_seconds{job="seawall"} - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} has less than 14 days left'
          runbook: docs/alerts.md#seawallcertificateexpires

      - alert: SeawallSpansDropped
        expr: increase(seawall_spans_dropped_total{job="seawall"}[5m]) > 0
        for: 10m
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.instance }} drops spans of its traces'
          runbook: docs/alerts.md#seawallspansdropped

      # The series begins with the first trigger, so its first sample may already count failures.
      - alert: SeawallTriggersFail
        expr: >-
          increase(seawall_trigger_failures_total{job="seawall"}[5m]) > 0
          or (seawall_trigger_failures_total{job="seawall"} > 0 unless last_over_time(seawall_trigger_failures_total[1h] offset 5m))
        labels:
          severity: critical
        annotations:
          summary: 'Triggers fail at {{ $labels.instance }}'
          runbook: docs/alerts.md#seawalltriggersfail

      # A start skips such commands of its AOF, so the first sample may already count them.
      - alert: SeawallReplicatedCommandsFail
        expr: >-
          increase(redis_unexpected_error_replies{job="seawall"}[5m]) > 0
          or (redis_unexpected_error_replies{job="seawall"} > 0 and redis_uptime_in_seconds{job="seawall"} < 300)
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has skipped commands of its primary or its AOF'
          runbook: docs/alerts.md#seawallreplicatedcommandsfail

      - alert: SeawallChangeFeedFull
        expr: seawall_change_feed_full{job="seawall"} == 1
        labels:
          severity: critical
        annotations:
          summary: 'The change feed of {{ $labels.instance }} is full, so writes are refused'
          runbook: docs/alerts.md#seawallchangefeedfull

      - alert: SeawallChangeFeedDropsEntries
        expr: increase(seawall_change_feed_gaps_total{job="seawall"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The change feed of {{ $labels.instance }} drops entries that a reader needs'
          runbook: docs/alerts.md#seawallchangefeeddropsentries

  - name: seawall-disks
    rules:
      - alert: SeawallDiskFails
        expr: >-
          redis_rdb_last_bgsave_status{job="seawall"} == 0
          or redis_aof_last_write_status{job="seawall"} == 0
          or redis_aof_last_bgrewrite_status{job="seawall"} == 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot write its RDB file or its AOF'
          runbook: docs/alerts.md#seawalldiskfails

      - alert: SeawallDiskSlow
        expr: increase(redis_aof_delayed_fsync{job="seawall"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Syncs of the AOF at {{ $labels.instance }} take longer than two seconds'
          runbook: docs/alerts.md#seawalldiskslow

      - alert: SeawallConfigUnsaved
        expr: seawall_config_unsaved{job="seawall"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot save its state, so it does not vote'
          runbook: docs/alerts.md#seawallconfigunsaved

      - alert: SeawallAuditLogFails
        expr: seawall_audit_status{job="seawall"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot write its audit log'
          runbook: docs/alerts.md#seawallauditlogfails

      - alert: SeawallAuditRecordsDropped
        expr: increase(seawall_audit_dropped_total{job="seawall"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} drops audit records'
          runbook: docs/alerts.md#seawallauditrecordsdropped

      - alert: SeawallBackupOld
        expr: time() - seawall_last_backup_timestamp_seconds{job="seawall"} > 2 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'The last backup of {{ $labels.instance }} is more than two days old'
          runbook: docs/alerts.md#seawallbackupold

  - name: seawall-flex
    rules:
      # Values may fill 80 % of the file. A cache is meant to do so.
      - alert: SeawallFlexFileNearlyFull
        expr: >-
          seawall_flex_live_bytes{job="seawall"} / (0.8 * seawall_flex_max_storage_bytes) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The file of cold values at {{ $labels.instance }} is {{ $value | humanizePercentage }} full'
          runbook: docs/alerts.md#seawallflexfilenearlyfull

      - alert: SeawallFlexDiskFull
        expr: >-
          seawall_flex_live_bytes{job="seawall"} / (0.8 * seawall_flex_max_storage_bytes) <= 0.9
          and on (job, instance) seawall_flex_status{status="full"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The file of cold values at {{ $labels.instance }} takes no more, although it is below its limit'
          runbook: docs/alerts.md#seawallflexdiskfull

      - alert: SeawallFlexDiskFails
        expr: >-
          increase(seawall_flex_errors_total{job="seawall"}[5m]) > 0
          or max without (status) (seawall_flex_status{job="seawall", status="failing"}) == 1
        labels:
          severity: critical
        annotations:
          summary: 'Reads or writes of cold values fail at {{ $labels.instance }}'
          runbook: docs/alerts.md#seawallflexdiskfails

      # With the default of flex-hot-threshold, no value can stay hot from 80 % on.
      - alert: SeawallFlexKeysFillMemory
        expr: seawall_flex_unspillable_bytes{job="seawall"} / redis_memory_max_bytes > 0.7
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'What cannot be cold takes {{ $value | humanizePercentage }} of maxmemory at {{ $labels.instance }}'
          runbook: docs/alerts.md#seawallflexkeysfillmemory

  - name: seawall-replication
    rules:
      - alert: SeawallWritesAtRisk
        expr: seawall_unreplicated_seconds{job="seawall"} > 10
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'No replica has the writes of the last {{ $value | humanizeDuration }} at {{ $labels.instance }}'
          runbook: docs/alerts.md#seawallwritesatrisk

      # A member of a group that knows no primary has an alert of its own.
      - alert: SeawallReplicaLinkDown
        expr: >-
          redis_master_link_up{job="seawall"} == 0
          unless redis_master_sync_in_progress == 1
          unless on (job, instance) seawall_group_has_primary == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no link to its primary {{ $labels.master_host }}:{{ $labels.master_port }}'
          runbook: docs/alerts.md#seawallreplicalinkdown

      - alert: SeawallReplicaLost
        expr: >-
          redis_connected_slaves{job="seawall"} < max_over_time(redis_connected_slaves[1h])
          and on (job, instance) redis_instance_info{role="master"}
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has fewer replicas than within the last hour: {{ $value }}'
          runbook: docs/alerts.md#seawallreplicalost

      # Each new replica needs one.
      - alert: SeawallFullResyncsRepeat
        expr: increase(redis_replica_resyncs_full{job="seawall"}[30m]) > redis_connected_slaves + 2
        labels:
          severity: warning
        annotations:
          summary: 'The replicas of {{ $labels.instance }} need one full resync after another'
          runbook: docs/alerts.md#seawallfullresyncsrepeat

      # The refusal lasts for a minute, so this alert does not wait.
      - alert: SeawallSyncRefused
        expr: seawall_sync_refused{job="seawall"} == 1
        labels:
          severity: critical
        annotations:
          summary: 'The primary of {{ $labels.instance }} has lost its data. The replica keeps its own for a failover'
          runbook: docs/alerts.md#seawallsyncrefused

      - alert: SeawallLinkStopped
        expr: seawall_link_stopped{job="seawall"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot apply what its primary sends'
          runbook: docs/alerts.md#seawalllinkstopped

  - name: seawall-failovers
    rules:
      - alert: SeawallFailover
        expr: time() - seawall_last_failover_timestamp_seconds{job="seawall"} < 600
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.instance }} has seen a failover in the last ten minutes'
          runbook: docs/alerts.md#seawallfailover

      # The loss is known only when the old primary is back, which may be long after the failover.
      - alert: SeawallFailoverLostWrites
        expr: >-
          seawall_last_failover_lost_bytes_max{job="seawall"} > 0
          unless seawall_last_failover_lost_bytes_max == seawall_last_failover_lost_bytes_max offset 1h
        labels:
          severity: warning
        annotations:
          summary: 'A failover has lost up to {{ $value }} bytes of writes, says {{ $labels.instance }}'
          runbook: docs/alerts.md#seawallfailoverlostwrites

      # One or two attempts may fail because the votes are split.
      - alert: SeawallFailoversAborted
        expr: increase(seawall_failovers_total{job="seawall", result="aborted"}[15m]) > 2.5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} gives up one failover after another'
          runbook: docs/alerts.md#seawallfailoversaborted

      # The labels with status and message change during an incident, which would start the wait again.
      - alert: SeawallSentinelPrimaryDown
        expr: min without (master_status, master_address) (redis_sentinel_master_status{job="seawall"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} considers the primary of {{ $labels.master_name }} down, and it is not replaced'
          runbook: docs/alerts.md#seawallsentinelprimarydown

      - alert: SeawallSentinelNoQuorum
        expr: min without (message) (redis_sentinel_master_ckquorum_status{job="seawall"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} reaches too few sentinels for a failover of {{ $labels.master_name }}'
          runbook: docs/alerts.md#seawallsentinelnoquorum

      - alert: SeawallFenced
        expr: seawall_sentinel_fenced{job="seawall"} == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} holds back the writes of {{ $labels.master_name }}, whose primary is cut off'
          runbook: docs/alerts.md#seawallfenced

      - alert: SeawallClusterDown
        expr: redis_cluster_state{job="seawall"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} answers CLUSTERDOWN'
          runbook: docs/alerts.md#seawallclusterdown

      - alert: SeawallGroupHasNoPrimary
        expr: seawall_group_has_primary{job="seawall"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} knows no primary of its group'
          runbook: docs/alerts.md#seawallgrouphasnoprimary

      - alert: SeawallGroupVoterDown
        expr: seawall_group_voters{job="seawall"} - seawall_group_voters_up > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not reach {{ $value }} of the voters of its group'
          runbook: docs/alerts.md#seawallgroupvoterdown

      # An election takes a few seconds. After 30 s, the default of proxy-timeout, the proxy closes the clients that wait.
      - alert: SeawallProxyHasNoPrimary
        expr: seawall_proxy_has_primary{job="seawall"} == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: 'The proxy at {{ $labels.instance }} has no primary'
          runbook: docs/alerts.md#seawallproxyhasnoprimary

      - alert: SeawallProxyClosesConnections
        expr: increase(seawall_proxy_closed_connections_total{job="seawall"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The proxy at {{ $labels.instance }} has closed connections that could not continue'
          runbook: docs/alerts.md#seawallproxyclosesconnections

      - alert: SeawallSlotsUnserved
        expr: seawall_slots_unserved{job="seawall"} > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} knows no shard that serves some slots'
          runbook: docs/alerts.md#seawallslotsunserved

      - alert: SeawallShardNeedsRepair
        expr: seawall_shard_needs_repair{job="seawall"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} serves no slot until a repair'
          runbook: docs/alerts.md#seawallshardneedsrepair

      - alert: SeawallSlotHandoffStuck
        expr: seawall_slot_handoff_seconds{job="seawall"} > 30
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot finish the handoff of slots'
          runbook: docs/alerts.md#seawallslothandoffstuck

      - alert: SeawallSlotMigrationsFail
        expr: increase(seawall_slot_migrations_failed_total{job="seawall"}[15m]) > 2.5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} gives up one slot migration after another'
          runbook: docs/alerts.md#seawallslotmigrationsfail

  - name: seawall-regions
    rules:
      - alert: SeawallRegionLinkDown
        expr: >-
          seawall_region_peer_up{job="seawall"} == 0 unless seawall_region_peer_refused == 1
          unless seawall_region_peer_member == 0 unless seawall_region_peer_listed == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} gets no writes from the region {{ $labels.peer }}'
          runbook: docs/alerts.md#seawallregionlinkdown

      - alert: SeawallRegionUnlinked
        expr: seawall_region_peer_listed{job="seawall"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no region-peer line for the member {{ $labels.peer }}'
          runbook: docs/alerts.md#seawallregionunlinked

      # The lag also counts what other regions pass on, so it grows only while none of them hears the member.
      - alert: SeawallRegionRemovalDue
        expr: >-
          seawall_region_peer_lag_seconds{job="seawall"} > 3600 and seawall_region_peer_up == 0
          and seawall_region_peer_member == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has had no writes of the region {{ $labels.peer }} for an hour. If it is gone for good, send REGION FORGET {{ $labels.peer }}'
          runbook: docs/alerts.md#seawallregionremovaldue

      - alert: SeawallRegionCatchesUpSlowly
        expr: seawall_region_catching_up{job="seawall"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has answered LOADING for five minutes, while it catches up with other regions'
          runbook: docs/alerts.md#seawallregioncatchesupslowly

      - alert: SeawallRegionRefused
        expr: seawall_region_peer_refused{job="seawall"} == 1 unless seawall_region_peer_member == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The link between {{ $labels.instance }} and the region {{ $labels.peer }} is refused'
          runbook: docs/alerts.md#seawallregionrefused

      - alert: SeawallRegionBehind
        expr: >-
          seawall_region_peer_lag_seconds{job="seawall"} > 60
          and (seawall_region_peer_up == 1 or seawall_region_peer_listed == 0) unless seawall_region_peer_member == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is over a minute behind the region {{ $labels.peer }}'
          runbook: docs/alerts.md#seawallregionbehind

      - alert: SeawallRegionWritesAtRisk
        expr: min without (peer) (seawall_region_peer_unconfirmed_seconds{job="seawall"} unless seawall_region_peer_member == 0) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has writes that no other region has confirmed'
          runbook: docs/alerts.md#seawallregionwritesatrisk

      - alert: SeawallRegionMergesRepeat
        expr: increase(seawall_region_merges_total{job="seawall"}[30m]) > 5.5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} merges with other regions again and again'
          runbook: docs/alerts.md#seawallregionmergesrepeat

      - alert: SeawallRegionClocksDiffer
        expr: abs(seawall_region_peer_clock_offset_seconds{job="seawall"}) > 1 and seawall_region_peer_up == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The clocks of {{ $labels.instance }} and the region {{ $labels.peer }} differ'
          runbook: docs/alerts.md#seawallregionclocksdiffer

      - alert: SeawallRegionManyWriters
        expr: seawall_region_writers{job="seawall"} > 32767
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has used half of the writers that regions can have'
          runbook: docs/alerts.md#seawallregionmanywriters
