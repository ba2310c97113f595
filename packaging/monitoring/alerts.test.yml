# Tests of alerts.yml: promtool test rules alerts.test.yml
# In each, the node `a` has the fault, and the others are near it without having it. Samples are 15 s apart.
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: SeawallDown
    interval: 15s
    input_series:
      - {series: 'up{job="seawall", instance="a"}', values: 1 0x60}
      - {series: 'up{job="seawall", instance="b"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallDown, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallDown
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a does not answer Prometheus'
              runbook: docs/alerts.md#seawalldown
    promql_expr_test:
      - expr: redis_up
        eval_time: 45s
        exp_samples: [{labels: 'redis_up{job="seawall", instance="a"}', value: 0}]

  - name: SeawallNotReady
    interval: 15s
    input_series:
      - {series: 'seawall_ready{job="seawall", instance="a"}', values: 1 0x60}
      - {series: 'seawall_ready{job="seawall", instance="b"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallNotReady, eval_time: 10m, exp_alerts: []}
      - alertname: SeawallNotReady
        eval_time: 10m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has not been ready for ten minutes'
              runbook: docs/alerts.md#seawallnotready

  - name: SeawallRestartsRepeatedly
    interval: 15s
    input_series:
      - {series: 'redis_uptime_in_seconds{job="seawall", instance="a"}', values: 90 1 16 1 16 1+15x200}
      - {series: 'redis_uptime_in_seconds{job="seawall", instance="b"}', values: 90 1 16 1+15x200}
    alert_rule_test:
      - {alertname: SeawallRestartsRepeatedly, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallRestartsRepeatedly
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has restarted 3 times in half an hour'
              runbook: docs/alerts.md#seawallrestartsrepeatedly
      - {alertname: SeawallRestartsRepeatedly, eval_time: 35m, exp_alerts: []}

  - name: SeawallWritesDelayed
    interval: 15s
    input_series:
      - {series: 'seawall_writes_delayed{job="seawall", instance="a", reason="pause"}', values: 0 1x60}
      - {series: 'seawall_writes_delayed{job="seawall", instance="b", reason="pause"}', values: 0 1 0x60}
    alert_rule_test:
      - {alertname: SeawallWritesDelayed, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallWritesDelayed
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, reason: pause}
            exp_annotations:
              summary: 'Writes wait at a: pause'
              runbook: docs/alerts.md#seawallwritesdelayed

  - name: SeawallBackgroundWorkBehind
    interval: 15s
    input_series:
      - {series: 'seawall_background_backlog_seconds{job="seawall", instance="a", work="expiry"}', values: 0+15x20}
      - {series: 'seawall_background_backlog_seconds{job="seawall", instance="a", work="snapshot"}', values: 0+15x20}
      - {series: 'seawall_background_backlog_seconds{job="seawall", instance="b", work="freeing"}', values: 0+15x6 0x13}
    alert_rule_test:
      - {alertname: SeawallBackgroundWorkBehind, eval_time: 2m, exp_alerts: []}
      - alertname: SeawallBackgroundWorkBehind
        eval_time: 2m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, work: expiry}
            exp_annotations:
              summary: 'Background work is behind at a: expiry'
              runbook: docs/alerts.md#seawallbackgroundworkbehind

  - name: SeawallMemoryNearlyFull
    interval: 15s
    input_series:
      - {series: 'redis_memory_used_bytes{job="seawall", instance="a"}', values: 90 95x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="a"}', values: 100x9}
      - {series: 'redis_instance_info{job="seawall", instance="a", maxmemory_policy="noeviction"}', values: 1x9}
      - {series: 'redis_memory_used_bytes{job="seawall", instance="cache"}', values: 100x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="cache"}', values: 100x9}
      - {series: 'redis_instance_info{job="seawall", instance="cache", maxmemory_policy="allkeys-lru"}', values: 1x9}
      - {series: 'redis_memory_used_bytes{job="seawall", instance="unlimited"}', values: 95x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="unlimited"}', values: 0x9}
      - {series: 'redis_instance_info{job="seawall", instance="unlimited", maxmemory_policy="noeviction"}', values: 1x9}
      - {series: 'redis_memory_used_bytes{job="seawall", instance="flex"}', values: 95x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="flex"}', values: 100x9}
      - {series: 'redis_instance_info{job="seawall", instance="flex", maxmemory_policy="noeviction"}', values: 1x9}
      - {series: 'seawall_flex_status{job="seawall", instance="flex", status="ok"}', values: 1x9}
      - {series: 'redis_memory_used_bytes{job="seawall", instance="full-file"}', values: 95x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="full-file"}', values: 100x9}
      - {series: 'redis_instance_info{job="seawall", instance="full-file", maxmemory_policy="noeviction"}', values: 1x9}
      - {series: 'seawall_flex_status{job="seawall", instance="full-file", status="ok"}', values: 1 0x9}
    alert_rule_test:
      - {alertname: SeawallMemoryNearlyFull, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallMemoryNearlyFull
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a uses 95% of maxmemory'
              runbook: docs/alerts.md#seawallmemorynearlyfull
          - exp_labels: {severity: warning, job: seawall, instance: full-file}
            exp_annotations:
              summary: 'full-file uses 95% of maxmemory'
              runbook: docs/alerts.md#seawallmemorynearlyfull

  - name: SeawallOutOfMemory
    interval: 15s
    input_series:
      - {series: 'redis_errors_total{job="seawall", instance="a", err="OOM"}', values: 4x11 5x30}
      - {series: 'redis_errors_total{job="seawall", instance="first", err="OOM"}', values: _x12 1x30}
      - {series: 'redis_errors_total{job="seawall", instance="long-ago", err="OOM"}', values: 7x40}
      - {series: 'redis_errors_total{job="seawall", instance="other", err="ERR"}', values: 0+1x40}
      - {series: 'up{job="seawall", instance="first"}', values: 1x40}
      - {series: 'up{job="seawall", instance="long-ago"}', values: 1x40}
    alert_rule_test:
      - {alertname: SeawallOutOfMemory, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallOutOfMemory
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a, err: OOM}
            exp_annotations:
              summary: 'a refuses writes because it has reached maxmemory'
              runbook: docs/alerts.md#seawalloutofmemory
          - exp_labels: {severity: critical, job: seawall, instance: first, err: OOM}
            exp_annotations:
              summary: 'first refuses writes because it has reached maxmemory'
              runbook: docs/alerts.md#seawalloutofmemory
      - {alertname: SeawallOutOfMemory, eval_time: 6m, exp_alerts: []}

  - name: SeawallMachineMemoryNearlyFull
    interval: 15s
    input_series:
      - {series: 'redis_memory_used_rss_bytes{job="seawall", instance="a"}', values: 90 95x20}
      - {series: 'redis_total_system_memory_bytes{job="seawall", instance="a"}', values: 100x20}
    alert_rule_test:
      - {alertname: SeawallMachineMemoryNearlyFull, eval_time: 2m, exp_alerts: []}
      - alertname: SeawallMachineMemoryNearlyFull
        eval_time: 2m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a uses 95% of the memory of its machine'
              runbook: docs/alerts.md#seawallmachinememorynearlyfull

  - name: SeawallTooManyClients
    interval: 15s
    input_series:
      - {series: 'redis_connected_clients{job="seawall", instance="a"}', values: 90 95x20}
      - {series: 'redis_config_maxclients{job="seawall", instance="a"}', values: 100x20}
    alert_rule_test:
      - {alertname: SeawallTooManyClients, eval_time: 2m, exp_alerts: []}
      - alertname: SeawallTooManyClients
        eval_time: 2m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has 95% of maxclients'
              runbook: docs/alerts.md#seawalltoomanyclients

  - name: SeawallConnectionsRejected
    interval: 15s
    input_series:
      - {series: 'redis_rejected_connections_total{job="seawall", instance="a"}', values: 3 3 4x20}
    alert_rule_test:
      - {alertname: SeawallConnectionsRejected, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallConnectionsRejected
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a rejects connections'
              runbook: docs/alerts.md#seawallconnectionsrejected
      - {alertname: SeawallConnectionsRejected, eval_time: 3m, exp_alerts: []}

  - name: SeawallCertificateExpires
    interval: 15s
    input_series:
      - {series: 'seawall_certificate_expiry_timestamp_seconds{job="seawall", instance="a", certificate="server"}', values: 1209620x9}
    alert_rule_test:
      - {alertname: SeawallCertificateExpires, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallCertificateExpires
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, certificate: server}
            exp_annotations:
              summary: 'The server certificate of a has less than 14 days left'
              runbook: docs/alerts.md#seawallcertificateexpires

  - name: SeawallSpansDropped
    interval: 15s
    input_series:
      - {series: 'seawall_spans_dropped_total{job="seawall", instance="a"}', values: 0+1x60}
      - {series: 'seawall_spans_dropped_total{job="seawall", instance="b"}', values: 0 9x60}
    alert_rule_test:
      - {alertname: SeawallSpansDropped, eval_time: 10m, exp_alerts: []}
      - alertname: SeawallSpansDropped
        eval_time: 10m15s
        exp_alerts:
          - exp_labels: {severity: info, job: seawall, instance: a}
            exp_annotations:
              summary: 'a drops spans of its traces'
              runbook: docs/alerts.md#seawallspansdropped

  - name: SeawallDiskFails
    interval: 15s
    input_series:
      - {series: 'redis_rdb_last_bgsave_status{job="seawall", instance="a"}', values: 1 0 1}
      - {series: 'redis_aof_last_write_status{job="seawall", instance="a"}', values: 1 0 1}
      - {series: 'redis_aof_last_write_status{job="seawall", instance="write"}', values: 1 0 1}
      - {series: 'redis_aof_last_bgrewrite_status{job="seawall", instance="rewrite"}', values: 1 0 1}
      - {series: 'redis_rdb_last_bgsave_status{job="seawall", instance="save"}', values: 1 0 1}
    alert_rule_test:
      - {alertname: SeawallDiskFails, eval_time: 0s, exp_alerts: []}
      - alertname: SeawallDiskFails
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a cannot write its RDB file or its AOF'
              runbook: docs/alerts.md#seawalldiskfails
          - exp_labels: {severity: critical, job: seawall, instance: write}
            exp_annotations:
              summary: 'write cannot write its RDB file or its AOF'
              runbook: docs/alerts.md#seawalldiskfails
          - exp_labels: {severity: critical, job: seawall, instance: rewrite}
            exp_annotations:
              summary: 'rewrite cannot write its RDB file or its AOF'
              runbook: docs/alerts.md#seawalldiskfails
          - exp_labels: {severity: critical, job: seawall, instance: save}
            exp_annotations:
              summary: 'save cannot write its RDB file or its AOF'
              runbook: docs/alerts.md#seawalldiskfails
      - {alertname: SeawallDiskFails, eval_time: 30s, exp_alerts: []}

  - name: SeawallDiskSlow
    interval: 15s
    input_series:
      - {series: 'redis_aof_delayed_fsync{job="seawall", instance="a"}', values: 0+1x60}
      - {series: 'redis_aof_delayed_fsync{job="seawall", instance="b"}', values: 0 9x60}
    alert_rule_test:
      - {alertname: SeawallDiskSlow, eval_time: 10m, exp_alerts: []}
      - alertname: SeawallDiskSlow
        eval_time: 10m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'Syncs of the AOF at a take longer than two seconds'
              runbook: docs/alerts.md#seawalldiskslow

  - name: SeawallConfigUnsaved
    interval: 15s
    input_series:
      - {series: 'seawall_config_unsaved{job="seawall", instance="a"}', values: 0 1x60}
      - {series: 'seawall_config_unsaved{job="seawall", instance="b"}', values: 0 1 0x60}
    alert_rule_test:
      - {alertname: SeawallConfigUnsaved, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallConfigUnsaved
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a cannot save its state, so it does not vote'
              runbook: docs/alerts.md#seawallconfigunsaved

  - name: SeawallBackupOld
    interval: 15s
    input_series:
      - {series: 'seawall_last_backup_timestamp_seconds{job="seawall", instance="a"}', values: -172780x9}
    alert_rule_test:
      - {alertname: SeawallBackupOld, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallBackupOld
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'The last backup of a is more than two days old'
              runbook: docs/alerts.md#seawallbackupold

  - name: SeawallWritesAtRisk
    interval: 15s
    input_series:
      - {series: 'seawall_unreplicated_seconds{job="seawall", instance="a"}', values: 0+15x9}
      - {series: 'seawall_unreplicated_seconds{job="seawall", instance="b"}', values: 10x9}
    alert_rule_test:
      - {alertname: SeawallWritesAtRisk, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallWritesAtRisk
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'No replica has the writes of the last 45s at a'
              runbook: docs/alerts.md#seawallwritesatrisk

  - name: SeawallReplicaLinkDown
    interval: 15s
    input_series:
      - {series: 'redis_master_link_up{job="seawall", instance="a", master_host="p", master_port="6379"}', values: 1 0x9}
      - {series: 'redis_master_sync_in_progress{job="seawall", instance="a", master_host="p", master_port="6379"}', values: 0x9}
      - {series: 'redis_master_link_up{job="seawall", instance="syncing", master_host="p", master_port="6379"}', values: 0x9}
      - {series: 'redis_master_sync_in_progress{job="seawall", instance="syncing", master_host="p", master_port="6379"}', values: 1x9}
      - {series: 'redis_master_link_up{job="seawall", instance="member", master_host="p", master_port="6379"}', values: 0x9}
      - {series: 'seawall_group_has_primary{job="seawall", instance="member"}', values: 0x9}
    alert_rule_test:
      - {alertname: SeawallReplicaLinkDown, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallReplicaLinkDown
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, master_host: p, master_port: '6379'}
            exp_annotations:
              summary: 'a has no link to its primary p:6379'
              runbook: docs/alerts.md#seawallreplicalinkdown

  - name: SeawallReplicaLost
    interval: 15s
    input_series:
      - {series: 'redis_connected_slaves{job="seawall", instance="a"}', values: 2 1x260}
      - {series: 'redis_instance_info{job="seawall", instance="a", role="master"}', values: 1x260}
      - {series: 'redis_connected_slaves{job="seawall", instance="demoted"}', values: 2 0x20}
      - {series: 'redis_instance_info{job="seawall", instance="demoted", role="slave"}', values: 1x20}
    alert_rule_test:
      - {alertname: SeawallReplicaLost, eval_time: 2m, exp_alerts: []}
      - alertname: SeawallReplicaLost
        eval_time: 2m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has fewer replicas than within the last hour: 1'
              runbook: docs/alerts.md#seawallreplicalost
      - {alertname: SeawallReplicaLost, eval_time: 62m, exp_alerts: []}

  - name: SeawallFullResyncsRepeat
    interval: 15s
    input_series:
      - {series: 'redis_replica_resyncs_full{job="seawall", instance="a"}', values: 0+1x9}
      - {series: 'redis_connected_slaves{job="seawall", instance="a"}', values: 1x9}
      - {series: 'redis_replica_resyncs_full{job="seawall", instance="new"}', values: 0 5x9}
      - {series: 'redis_connected_slaves{job="seawall", instance="new"}', values: 0 5x9}
    alert_rule_test:
      - {alertname: SeawallFullResyncsRepeat, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallFullResyncsRepeat
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'The replicas of a need one full resync after another'
              runbook: docs/alerts.md#seawallfullresyncsrepeat

  - name: SeawallSyncRefused
    interval: 15s
    input_series:
      - {series: 'seawall_sync_refused{job="seawall", instance="a"}', values: 0 1 0}
    alert_rule_test:
      - {alertname: SeawallSyncRefused, eval_time: 0s, exp_alerts: []}
      - alertname: SeawallSyncRefused
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'The primary of a has lost its data. The replica keeps its own for a failover'
              runbook: docs/alerts.md#seawallsyncrefused
      - {alertname: SeawallSyncRefused, eval_time: 30s, exp_alerts: []}

  - name: SeawallLinkStopped
    interval: 15s
    input_series:
      - {series: 'seawall_link_stopped{job="seawall", instance="a"}', values: 0 1x60}
      - {series: 'seawall_link_stopped{job="seawall", instance="b"}', values: 0 1 0x60}
    alert_rule_test:
      - {alertname: SeawallLinkStopped, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallLinkStopped
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a cannot apply what its primary sends'
              runbook: docs/alerts.md#seawalllinkstopped

  - name: SeawallFailover
    interval: 15s
    input_series:
      - {series: 'seawall_last_failover_timestamp_seconds{job="seawall", instance="a"}', values: _ 10x60}
    alert_rule_test:
      - {alertname: SeawallFailover, eval_time: 0s, exp_alerts: []}
      - alertname: SeawallFailover
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: info, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has seen a failover in the last ten minutes'
              runbook: docs/alerts.md#seawallfailover
      - {alertname: SeawallFailover, eval_time: 10m15s, exp_alerts: []}

  - name: SeawallFailoverLostWrites
    interval: 15s
    input_series:
      - {series: 'seawall_last_failover_lost_bytes_max{job="seawall", instance="a"}', values: _ 512x260}
      - {series: 'seawall_last_failover_lost_bytes_max{job="seawall", instance="b"}', values: 0x260}
    alert_rule_test:
      - {alertname: SeawallFailoverLostWrites, eval_time: 0s, exp_alerts: []}
      - alertname: SeawallFailoverLostWrites
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'A failover has lost up to 512 bytes of writes, says a'
              runbook: docs/alerts.md#seawallfailoverlostwrites
      - {alertname: SeawallFailoverLostWrites, eval_time: 62m, exp_alerts: []}

  - name: SeawallFailoversAborted
    interval: 15s
    input_series:
      - {series: 'seawall_failovers_total{job="seawall", instance="a", result="aborted"}', values: 0x59 1 2 3x9}
      - {series: 'seawall_failovers_total{job="seawall", instance="b", result="aborted"}', values: 0x59 1 2x9}
      - {series: 'seawall_failovers_total{job="seawall", instance="b", result="done"}', values: 0+1x70}
    alert_rule_test:
      - {alertname: SeawallFailoversAborted, eval_time: 15m15s, exp_alerts: []}
      - alertname: SeawallFailoversAborted
        eval_time: 15m30s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, result: aborted}
            exp_annotations:
              summary: 'a gives up one failover after another'
              runbook: docs/alerts.md#seawallfailoversaborted

  - name: SeawallSentinelPrimaryDown
    interval: 15s
    input_series:
      - {series: 'redis_sentinel_master_status{job="seawall", instance="a", master_name="main", master_status="ok"}', values: 1 stale}
      - {series: 'redis_sentinel_master_status{job="seawall", instance="a", master_name="main", master_status="sdown"}', values: _ 0 stale}
      - {series: 'redis_sentinel_master_status{job="seawall", instance="a", master_name="main", master_status="odown"}', values: _ _ 0x9}
    alert_rule_test:
      - {alertname: SeawallSentinelPrimaryDown, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallSentinelPrimaryDown
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a, master_name: main}
            exp_annotations:
              summary: 'a considers the primary of main down, and it is not replaced'
              runbook: docs/alerts.md#seawallsentinelprimarydown

  - name: SeawallSentinelNoQuorum
    interval: 15s
    input_series:
      - {series: 'redis_sentinel_master_ckquorum_status{job="seawall", instance="a", master_name="main"}', values: 1 0x60}
      - {series: 'redis_sentinel_master_ckquorum_status{job="seawall", instance="b", master_name="main"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallSentinelNoQuorum, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallSentinelNoQuorum
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a, master_name: main}
            exp_annotations:
              summary: 'a reaches too few sentinels for a failover of main'
              runbook: docs/alerts.md#seawallsentinelnoquorum

  - name: SeawallFenced
    interval: 15s
    input_series:
      - {series: 'seawall_sentinel_fenced{job="seawall", instance="a", master_name="main"}', values: 0 1x60}
      - {series: 'seawall_sentinel_fenced{job="seawall", instance="b", master_name="main"}', values: 0 1 0x60}
    alert_rule_test:
      - {alertname: SeawallFenced, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallFenced
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a, master_name: main}
            exp_annotations:
              summary: 'a holds back the writes of main, whose primary is cut off'
              runbook: docs/alerts.md#seawallfenced

  - name: SeawallClusterDown
    interval: 15s
    input_series:
      - {series: 'redis_cluster_state{job="seawall", instance="a"}', values: 1 0x60}
      - {series: 'redis_cluster_state{job="seawall", instance="b"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallClusterDown, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallClusterDown
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a answers CLUSTERDOWN'
              runbook: docs/alerts.md#seawallclusterdown

  - name: SeawallGroupHasNoPrimary
    interval: 15s
    input_series:
      - {series: 'seawall_group_has_primary{job="seawall", instance="a"}', values: 1 0x60}
      - {series: 'seawall_group_has_primary{job="seawall", instance="b"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallGroupHasNoPrimary, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallGroupHasNoPrimary
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a knows no primary of its group'
              runbook: docs/alerts.md#seawallgrouphasnoprimary

  - name: SeawallProxyHasNoPrimary
    interval: 15s
    input_series:
      - {series: 'seawall_proxy_has_primary{job="seawall", instance="a"}', values: 1 0x60}
      - {series: 'seawall_proxy_has_primary{job="seawall", instance="b"}', values: 1 0 1x60}
    alert_rule_test:
      - {alertname: SeawallProxyHasNoPrimary, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallProxyHasNoPrimary
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'The proxy at a has no primary'
              runbook: docs/alerts.md#seawallproxyhasnoprimary

  - name: SeawallProxyClosesConnections
    interval: 15s
    input_series:
      - {series: 'seawall_proxy_closed_connections_total{job="seawall", instance="a"}', values: 0 1x60}
      - {series: 'seawall_proxy_closed_connections_total{job="seawall", instance="b"}', values: 3 0x60}
    alert_rule_test:
      - {alertname: SeawallProxyClosesConnections, eval_time: 0m, exp_alerts: []}
      - alertname: SeawallProxyClosesConnections
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'The proxy at a has closed connections that could not continue'
              runbook: docs/alerts.md#seawallproxyclosesconnections
      - {alertname: SeawallProxyClosesConnections, eval_time: 6m, exp_alerts: []}

  - name: SeawallGroupVoterDown
    interval: 15s
    input_series:
      - {series: 'seawall_group_voters{job="seawall", instance="a"}', values: 3x20}
      - {series: 'seawall_group_voters_up{job="seawall", instance="a"}', values: 3 2x20}
    alert_rule_test:
      - {alertname: SeawallGroupVoterDown, eval_time: 2m, exp_alerts: []}
      - alertname: SeawallGroupVoterDown
        eval_time: 2m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a does not reach 1 of the voters of its group'
              runbook: docs/alerts.md#seawallgroupvoterdown

  - name: SeawallSlotsUnserved
    interval: 15s
    input_series:
      - {series: 'seawall_slots_unserved{job="seawall", instance="a"}', values: 0 5461x60}
      - {series: 'seawall_slots_unserved{job="seawall", instance="b"}', values: 0 5461 0x60}
    alert_rule_test:
      - {alertname: SeawallSlotsUnserved, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallSlotsUnserved
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a knows no shard that serves some slots'
              runbook: docs/alerts.md#seawallslotsunserved

  - name: SeawallShardNeedsRepair
    interval: 15s
    input_series:
      - {series: 'seawall_shard_needs_repair{job="seawall", instance="a"}', values: 0 1x60}
      - {series: 'seawall_shard_needs_repair{job="seawall", instance="b"}', values: 0x60}
    alert_rule_test:
      - {alertname: SeawallShardNeedsRepair, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallShardNeedsRepair
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a serves no slot until a repair'
              runbook: docs/alerts.md#seawallshardneedsrepair

  - name: SeawallSlotHandoffStuck
    interval: 15s
    input_series:
      - {series: 'seawall_slot_handoff_seconds{job="seawall", instance="a"}', values: 0+15x20}
      - {series: 'seawall_slot_handoff_seconds{job="seawall", instance="b"}', values: 0 0.01x20}
    alert_rule_test:
      - {alertname: SeawallSlotHandoffStuck, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallSlotHandoffStuck
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a cannot finish the handoff of slots'
              runbook: docs/alerts.md#seawallslothandoffstuck

  - name: SeawallSlotMigrationsFail
    interval: 15s
    input_series:
      - {series: 'seawall_slot_migrations_failed_total{job="seawall", instance="a"}', values: 0x20 1x4 2x4 3x40}
      - {series: 'seawall_slot_migrations_failed_total{job="seawall", instance="b"}', values: 0x20 1x50}
    alert_rule_test:
      - {alertname: SeawallSlotMigrationsFail, eval_time: 7m, exp_alerts: []}
      - alertname: SeawallSlotMigrationsFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a gives up one slot migration after another'
              runbook: docs/alerts.md#seawallslotmigrationsfail

  - name: SeawallFlexFileNearlyFull
    interval: 15s
    input_series:
      - {series: 'seawall_flex_live_bytes{job="seawall", instance="a"}', values: 70 76x9}
      - {series: 'seawall_flex_max_storage_bytes{job="seawall", instance="a"}', values: 100x30}
      - {series: 'redis_instance_info{job="seawall", instance="a", maxmemory_policy="noeviction"}', values: 1x9}
      - {series: 'seawall_flex_live_bytes{job="seawall", instance="cache"}', values: 80x9}
      - {series: 'seawall_flex_max_storage_bytes{job="seawall", instance="cache"}', values: 100x30}
      - {series: 'redis_instance_info{job="seawall", instance="cache", maxmemory_policy="allkeys-lru"}', values: 1x9}
    alert_rule_test:
      - {alertname: SeawallFlexFileNearlyFull, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallFlexFileNearlyFull
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'The file of cold values at a is 95% full'
              runbook: docs/alerts.md#seawallflexfilenearlyfull

  - name: SeawallFlexDiskFull
    interval: 15s
    input_series:
      - {series: 'seawall_flex_live_bytes{job="seawall", instance="a"}', values: 40x9}
      - {series: 'seawall_flex_max_storage_bytes{job="seawall", instance="a"}', values: 100x30}
      - {series: 'seawall_flex_status{job="seawall", instance="a", status="full"}', values: 0 1x9}
      - {series: 'seawall_flex_live_bytes{job="seawall", instance="cache"}', values: 80x9}
      - {series: 'seawall_flex_max_storage_bytes{job="seawall", instance="cache"}', values: 100x30}
      - {series: 'seawall_flex_status{job="seawall", instance="cache", status="full"}', values: 1x9}
    alert_rule_test:
      - {alertname: SeawallFlexDiskFull, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallFlexDiskFull
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'The file of cold values at a takes no more, although it is below its limit'
              runbook: docs/alerts.md#seawallflexdiskfull

  - name: SeawallFlexDiskFails
    interval: 15s
    input_series:
      - {series: 'seawall_flex_errors_total{job="seawall", instance="a"}', values: 0 0 1x9}
      - {series: 'seawall_flex_status{job="seawall", instance="a", status="failing"}', values: 0x9}
      - {series: 'seawall_flex_errors_total{job="seawall", instance="b"}', values: 3x9}
      - {series: 'seawall_flex_status{job="seawall", instance="b", status="failing"}', values: 0 0 1x9}
    alert_rule_test:
      - {alertname: SeawallFlexDiskFails, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallFlexDiskFails
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'Reads or writes of cold values fail at a'
              runbook: docs/alerts.md#seawallflexdiskfails
          - exp_labels: {severity: critical, job: seawall, instance: b}
            exp_annotations:
              summary: 'Reads or writes of cold values fail at b'
              runbook: docs/alerts.md#seawallflexdiskfails

  - name: SeawallFlexKeysFillMemory
    interval: 15s
    input_series:
      - {series: 'seawall_flex_unspillable_bytes{job="seawall", instance="a"}', values: 70 95x9}
      - {series: 'redis_memory_max_bytes{job="seawall", instance="a"}', values: 100x9}
    alert_rule_test:
      - {alertname: SeawallFlexKeysFillMemory, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallFlexKeysFillMemory
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'What cannot be cold takes 95% of maxmemory at a'
              runbook: docs/alerts.md#seawallflexkeysfillmemory

  - name: SeawallChangeFeedFull
    interval: 15s
    input_series:
      - {series: 'seawall_change_feed_full{job="seawall", instance="a"}', values: 0 0 1 0x40}
    alert_rule_test:
      - {alertname: SeawallChangeFeedFull, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallChangeFeedFull
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'The change feed of a is full, so writes are refused'
              runbook: docs/alerts.md#seawallchangefeedfull
      - {alertname: SeawallChangeFeedFull, eval_time: 6m, exp_alerts: []}

  - name: SeawallChangeFeedDropsEntries
    interval: 15s
    input_series:
      - {series: 'seawall_change_feed_gaps_total{job="seawall", instance="a"}', values: 0 0 1x40}
    alert_rule_test:
      - {alertname: SeawallChangeFeedDropsEntries, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallChangeFeedDropsEntries
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'The change feed of a drops entries that a reader needs'
              runbook: docs/alerts.md#seawallchangefeeddropsentries
      - {alertname: SeawallChangeFeedDropsEntries, eval_time: 6m, exp_alerts: []}

  - name: SeawallTriggersFail
    interval: 15s
    input_series:
      - {series: 'seawall_trigger_failures_total{job="seawall", instance="a"}', values: 0 0 1x40}
      - {series: 'seawall_trigger_failures_total{job="seawall", instance="new"}', values: _ _ 2x40}
    alert_rule_test:
      - {alertname: SeawallTriggersFail, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallTriggersFail
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'Triggers fail at a'
              runbook: docs/alerts.md#seawalltriggersfail
          - exp_labels: {severity: critical, job: seawall, instance: new}
            exp_annotations:
              summary: 'Triggers fail at new'
              runbook: docs/alerts.md#seawalltriggersfail
      - {alertname: SeawallTriggersFail, eval_time: 6m, exp_alerts: []}

  - name: SeawallReplicatedCommandsFail
    interval: 15s
    input_series:
      - {series: 'redis_unexpected_error_replies{job="seawall", instance="a"}', values: 0 0 1x40}
      - {series: 'redis_uptime_in_seconds{job="seawall", instance="a"}', values: 1000+15x42}
      - {series: 'redis_unexpected_error_replies{job="seawall", instance="new"}', values: _ _ 2x40}
      - {series: 'redis_uptime_in_seconds{job="seawall", instance="new"}', values: _ _ 5+15x40}
    alert_rule_test:
      - {alertname: SeawallReplicatedCommandsFail, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallReplicatedCommandsFail
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has skipped commands of its primary or its AOF'
              runbook: docs/alerts.md#seawallreplicatedcommandsfail
          - exp_labels: {severity: warning, job: seawall, instance: new}
            exp_annotations:
              summary: 'new has skipped commands of its primary or its AOF'
              runbook: docs/alerts.md#seawallreplicatedcommandsfail
      - {alertname: SeawallReplicatedCommandsFail, eval_time: 6m, exp_alerts: []}

  - name: SeawallAuditLogFails
    interval: 15s
    input_series:
      - {series: 'seawall_audit_status{job="seawall", instance="a"}', values: 1 0x4 1x9}
    alert_rule_test:
      - {alertname: SeawallAuditLogFails, eval_time: 30s, exp_alerts: []}
      - alertname: SeawallAuditLogFails
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a cannot write its audit log'
              runbook: docs/alerts.md#seawallauditlogfails
      - {alertname: SeawallAuditLogFails, eval_time: 2m, exp_alerts: []}

  - name: SeawallAuditRecordsDropped
    interval: 15s
    input_series:
      - {series: 'seawall_audit_dropped_total{job="seawall", instance="a"}', values: 3 3 9x40}
    alert_rule_test:
      - {alertname: SeawallAuditRecordsDropped, eval_time: 15s, exp_alerts: []}
      - alertname: SeawallAuditRecordsDropped
        eval_time: 30s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a drops audit records'
              runbook: docs/alerts.md#seawallauditrecordsdropped
      - {alertname: SeawallAuditRecordsDropped, eval_time: 6m, exp_alerts: []}

  - name: SeawallRegionLinkDown
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_up{job="seawall", instance="a", peer="us"}', values: 1 0x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="b", peer="us"}', values: 1 0 0 1x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="c", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_refused{job="seawall", instance="a", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_refused{job="seawall", instance="c", peer="us"}', values: 1x60}
      # d has removed it, and e does not list it.
      - {series: 'seawall_region_peer_up{job="seawall", instance="d", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="d", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="e", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_listed{job="seawall", instance="e", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="a", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_listed{job="seawall", instance="a", peer="us"}', values: 1x60}
    alert_rule_test:
      - {alertname: SeawallRegionLinkDown, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallRegionLinkDown
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'a gets no writes from the region us'
              runbook: docs/alerts.md#seawallregionlinkdown

  - name: SeawallRegionUnlinked
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_listed{job="seawall", instance="a", peer="us"}', values: 1 0x80}
      - {series: 'seawall_region_peer_listed{job="seawall", instance="b", peer="us"}', values: 1 0x20 1x60}
    alert_rule_test:
      - {alertname: SeawallRegionUnlinked, eval_time: 15m, exp_alerts: []}
      - alertname: SeawallRegionUnlinked
        eval_time: 15m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'a has no region-peer line for the member us'
              runbook: docs/alerts.md#seawallregionunlinked

  - name: SeawallRegionRemovalDue
    interval: 15s
    input_series:
      # b has removed it, c merges with it, and d gets its writes through another region.
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="a", peer="us"}', values: 3600+15x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="a", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="a", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="b", peer="us"}', values: 3600+15x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="b", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="b", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="c", peer="us"}', values: 3600+15x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="c", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="c", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="d", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="d", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="d", peer="us"}', values: 1x60}
    alert_rule_test:
      - {alertname: SeawallRegionRemovalDue, eval_time: 5m, exp_alerts: []}
      - alertname: SeawallRegionRemovalDue
        eval_time: 5m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'a has had no writes of the region us for an hour. If it is gone for good, send REGION FORGET us'
              runbook: docs/alerts.md#seawallregionremovaldue

  - name: SeawallRegionCatchesUpSlowly
    interval: 15s
    input_series:
      - {series: 'seawall_region_catching_up{job="seawall", instance="a"}', values: 0 1x60}
      - {series: 'seawall_region_catching_up{job="seawall", instance="b"}', values: 1x16 0x40}
    alert_rule_test:
      - {alertname: SeawallRegionCatchesUpSlowly, eval_time: 5m, exp_alerts: []}
      - alertname: SeawallRegionCatchesUpSlowly
        eval_time: 5m15s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has answered LOADING for five minutes, while it catches up with other regions'
              runbook: docs/alerts.md#seawallregioncatchesupslowly

  - name: SeawallRegionRefused
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_refused{job="seawall", instance="a", peer="us"}', values: 0 1x60}
      - {series: 'seawall_region_peer_refused{job="seawall", instance="b", peer="us"}', values: 0 1 1 0x60}
      - {series: 'seawall_region_peer_refused{job="seawall", instance="c", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="c", peer="us"}', values: 0x60}
    alert_rule_test:
      - {alertname: SeawallRegionRefused, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallRegionRefused
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: critical, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'The link between a and the region us is refused'
              runbook: docs/alerts.md#seawallregionrefused

  - name: SeawallRegionBehind
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="a", peer="us"}', values: 0 61x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="b", peer="us"}', values: 59x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="c", peer="us"}', values: 61x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="a", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="b", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="c", peer="us"}', values: 0x60}
      # d does not list it, and e has removed it.
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="d", peer="us"}', values: 0 61x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="d", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_listed{job="seawall", instance="d", peer="us"}', values: 0x60}
      - {series: 'seawall_region_peer_lag_seconds{job="seawall", instance="e", peer="us"}', values: 61x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="e", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="e", peer="us"}', values: 0x60}
    alert_rule_test:
      - {alertname: SeawallRegionBehind, eval_time: 5m, exp_alerts: []}
      - alertname: SeawallRegionBehind
        eval_time: 5m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'a is over a minute behind the region us'
              runbook: docs/alerts.md#seawallregionbehind
          - exp_labels: {severity: warning, job: seawall, instance: d, peer: us}
            exp_annotations:
              summary: 'd is over a minute behind the region us'
              runbook: docs/alerts.md#seawallregionbehind

  - name: SeawallRegionWritesAtRisk
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_unconfirmed_seconds{job="seawall", instance="a", peer="us"}', values: 0 61x60}
      - {series: 'seawall_region_peer_unconfirmed_seconds{job="seawall", instance="b", peer="us"}', values: 61x60}
      - {series: 'seawall_region_peer_unconfirmed_seconds{job="seawall", instance="b", peer="ap"}', values: 0x60}
      # A removed peer neither hides the risk at a, nor is one at c.
      - {series: 'seawall_region_peer_unconfirmed_seconds{job="seawall", instance="a", peer="ap"}', values: 0x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="a", peer="ap"}', values: 0x60}
      - {series: 'seawall_region_peer_unconfirmed_seconds{job="seawall", instance="c", peer="us"}', values: 61x60}
      - {series: 'seawall_region_peer_member{job="seawall", instance="c", peer="us"}', values: 0x60}
    alert_rule_test:
      - {alertname: SeawallRegionWritesAtRisk, eval_time: 1m, exp_alerts: []}
      - alertname: SeawallRegionWritesAtRisk
        eval_time: 1m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has writes that no other region has confirmed'
              runbook: docs/alerts.md#seawallregionwritesatrisk

  - name: SeawallRegionMergesRepeat
    interval: 15s
    input_series:
      - {series: 'seawall_region_merges_total{job="seawall", instance="a"}', values: 0 6x60}
      - {series: 'seawall_region_merges_total{job="seawall", instance="b"}', values: 0 4x60}
    alert_rule_test:
      - {alertname: SeawallRegionMergesRepeat, eval_time: 0m, exp_alerts: []}
      - alertname: SeawallRegionMergesRepeat
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a merges with other regions again and again'
              runbook: docs/alerts.md#seawallregionmergesrepeat

  - name: SeawallRegionClocksDiffer
    interval: 15s
    input_series:
      - {series: 'seawall_region_peer_clock_offset_seconds{job="seawall", instance="a", peer="us"}', values: 0 -2x60}
      - {series: 'seawall_region_peer_clock_offset_seconds{job="seawall", instance="b", peer="us"}', values: 0.9x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="a", peer="us"}', values: 1x60}
      - {series: 'seawall_region_peer_up{job="seawall", instance="b", peer="us"}', values: 1x60}
    alert_rule_test:
      - {alertname: SeawallRegionClocksDiffer, eval_time: 5m, exp_alerts: []}
      - alertname: SeawallRegionClocksDiffer
        eval_time: 5m15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a, peer: us}
            exp_annotations:
              summary: 'The clocks of a and the region us differ'
              runbook: docs/alerts.md#seawallregionclocksdiffer

  - name: SeawallRegionManyWriters
    interval: 15s
    input_series:
      - {series: 'seawall_region_writers{job="seawall", instance="a"}', values: 32767 32768x60}
      - {series: 'seawall_region_writers{job="seawall", instance="b"}', values: 32767x60}
    alert_rule_test:
      - {alertname: SeawallRegionManyWriters, eval_time: 0m, exp_alerts: []}
      - alertname: SeawallRegionManyWriters
        eval_time: 15s
        exp_alerts:
          - exp_labels: {severity: warning, job: seawall, instance: a}
            exp_annotations:
              summary: 'a has used half of the writers that regions can have'
              runbook: docs/alerts.md#seawallregionmanywriters
