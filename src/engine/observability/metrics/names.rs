//! The names that redis_exporter gives to fields of INFO, without `redis_`. Dashboards and alerts rely on them, also
//! where they break Prometheus's conventions.

/// Fields whose metrics have their names.
pub(super) const SAME: &str = "\
    uptime_in_seconds process_id io_threads_active connected_clients blocked_clients tracking_clients \
    clients_in_timeout_table cluster_connections pubsub_clients watching_clients number_of_cached_scripts \
    allocator_frag_ratio allocator_frag_bytes allocator_rss_ratio allocator_rss_bytes \
    mem_fragmentation_ratio mem_fragmentation_bytes mem_clients_slaves mem_clients_normal \
    lazyfree_pending_objects active_defrag_running rdb_changes_since_last_save rdb_bgsave_in_progress \
    rdb_last_bgsave_status aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled aof_pending_rewrite \
    aof_buffer_length aof_pending_bio_fsync aof_delayed_fsync aof_last_bgrewrite_status \
    aof_last_write_status module_fork_in_progress module_fork_last_cow_size pubsub_channels pubsub_patterns \
    pubsubshard_channels tracking_total_keys tracking_total_items tracking_total_prefixes \
    slave_expires_tracked_keys unexpected_error_replies dump_payload_sanitizations \
    io_threaded_reads_processed io_threaded_writes_processed total_error_replies total_reads_processed \
    total_writes_processed connected_slaves slave_priority master_repl_offset second_repl_offset \
    repl_backlog_first_byte_offset cluster_enabled sentinel_masters sentinel_tilt sentinel_running_scripts \
    sentinel_scripts_queue_length sentinel_simulate_failure_flags";

/// Fields, and the other names of their metrics.
pub(super) const RENAMED: &[(&str, &str)] = &[
    ("client_recent_max_input_buffer", "client_recent_max_input_buffer_bytes"),
    ("client_recent_max_output_buffer", "client_recent_max_output_buffer_bytes"),
    ("maxclients", "config_maxclients"),
    ("used_memory", "memory_used_bytes"),
    ("used_memory_rss", "memory_used_rss_bytes"),
    ("used_memory_peak", "memory_used_peak_bytes"),
    ("used_memory_lua", "memory_used_lua_bytes"),
    ("used_memory_overhead", "memory_used_overhead_bytes"),
    ("used_memory_startup", "memory_used_startup_bytes"),
    ("used_memory_dataset", "memory_used_dataset_bytes"),
    ("used_memory_scripts", "memory_used_scripts_bytes"),
    ("maxmemory", "memory_max_bytes"),
    ("maxmemory", "config_maxmemory"),
    ("total_system_memory", "total_system_memory_bytes"),
    ("allocator_active", "allocator_active_bytes"),
    ("allocator_allocated", "allocator_allocated_bytes"),
    ("allocator_resident", "allocator_resident_bytes"),
    ("mem_not_counted_for_evict", "mem_not_counted_for_eviction_bytes"),
    ("loading", "loading_dump_file"),
    ("rdb_last_save_time", "rdb_last_save_timestamp_seconds"),
    ("rdb_last_bgsave_time_sec", "rdb_last_bgsave_duration_sec"),
    ("rdb_current_bgsave_time_sec", "rdb_current_bgsave_duration_sec"),
    ("rdb_last_cow_size", "rdb_last_cow_size_bytes"),
    ("aof_last_rewrite_time_sec", "aof_last_rewrite_duration_sec"),
    ("aof_current_rewrite_time_sec", "aof_current_rewrite_duration_sec"),
    ("aof_last_cow_size", "aof_last_cow_size_bytes"),
    ("aof_current_size", "aof_current_size_bytes"),
    ("aof_base_size", "aof_base_size_bytes"),
    ("total_connections_received", "connections_received_total"),
    ("total_commands_processed", "commands_processed_total"),
    ("rejected_connections", "rejected_connections_total"),
    ("total_net_input_bytes", "net_input_bytes_total"),
    ("total_net_output_bytes", "net_output_bytes_total"),
    ("total_net_repl_input_bytes", "net_repl_input_bytes_total"),
    ("total_net_repl_output_bytes", "net_repl_output_bytes_total"),
    ("expired_keys", "expired_keys_total"),
    ("evicted_keys", "evicted_keys_total"),
    ("keyspace_hits", "keyspace_hits_total"),
    ("keyspace_misses", "keyspace_misses_total"),
    ("expired_stale_perc", "expired_stale_percentage"),
    ("expired_time_cap_reached_count", "expired_time_cap_reached_total"),
    ("latest_fork_usec", "latest_fork_seconds"),
    ("migrate_cached_sockets", "migrate_cached_sockets_total"),
    ("active_defrag_hits", "defrag_hits"),
    ("active_defrag_misses", "defrag_misses"),
    ("active_defrag_key_hits", "defrag_key_hits"),
    ("active_defrag_key_misses", "defrag_key_misses"),
    ("acl_access_denied_auth", "acl_access_denied_auth_total"),
    ("acl_access_denied_cmd", "acl_access_denied_cmd_total"),
    ("acl_access_denied_key", "acl_access_denied_key_total"),
    ("acl_access_denied_channel", "acl_access_denied_channel_total"),
    ("sync_full", "replica_resyncs_full"),
    ("sync_partial_ok", "replica_partial_resync_accepted"),
    ("sync_partial_err", "replica_partial_resync_denied"),
    ("repl_backlog_active", "repl_backlog_is_active"),
    ("repl_backlog_size", "replication_backlog_bytes"),
    ("repl_backlog_histlen", "repl_backlog_history_bytes"),
    ("used_cpu_sys", "cpu_sys_seconds_total"),
    ("used_cpu_user", "cpu_user_seconds_total"),
    ("used_cpu_sys_children", "cpu_sys_children_seconds_total"),
    ("used_cpu_user_children", "cpu_user_children_seconds_total"),
    ("used_cpu_sys_main_thread", "cpu_sys_main_thread_seconds_total"),
    ("used_cpu_user_main_thread", "cpu_user_main_thread_seconds_total"),
];

/// Fields of a replica whose metrics have its primary as labels.
pub(super) const OF_LINK: &[(&str, &str)] = &[
    ("master_link_status", "master_link_up"),
    ("master_last_io_seconds_ago", "master_last_io_seconds_ago"),
    ("master_sync_in_progress", "master_sync_in_progress"),
    ("slave_repl_offset", "slave_repl_offset"),
];

/// The fields that are the labels of `instance_info`.
pub(super) const OF_INSTANCE: [&str; 9] = [
    "maxmemory_policy",
    "os",
    "process_id",
    "redis_build_id",
    "redis_mode",
    "redis_version",
    "role",
    "run_id",
    "tcp_port",
];

/// Fields outside the section `safety` that only Seawall has, and their metrics without `seawall_`.
pub(super) const OWN: &[(&str, &str)] =
    &[("group_epoch", "group_epoch"), ("last_backup_time", "last_backup_timestamp_seconds")];

/// Fields of the section `flex`, and their metrics without `seawall_`.
pub(super) const OF_FLEX: &[(&str, &str)] = &[
    ("flex_cold_keys", "flex_cold_keys"),
    ("flex_live_bytes", "flex_live_bytes"),
    ("flex_file_bytes", "flex_file_bytes"),
    ("flex_max_storage_bytes", "flex_max_storage_bytes"),
    ("flex_unspillable_bytes", "flex_unspillable_bytes"),
    ("flex_waiting_clients", "flex_waiting_clients"),
    ("flex_reads", "flex_reads_total"),
    ("flex_blocking_reads", "flex_blocking_reads_total"),
    ("flex_spilled_bytes", "flex_spilled_bytes_total"),
    ("flex_compacted_bytes", "flex_compacted_bytes_total"),
    ("flex_errors", "flex_errors_total"),
];

/// Fields of INFO compression, and their metrics without `seawall_`.
pub(super) const OF_COMPRESSION: &[(&str, &str)] = &[
    ("compressed_values", "compressed_values"),
    ("compressed_bytes", "compressed_bytes"),
    ("compression_saved_bytes", "compression_saved_bytes"),
    ("compression_dictionaries", "compression_dictionaries"),
    ("compression_overhead_bytes", "compression_overhead_bytes"),
    ("compressions", "compressions_total"),
    ("compressions_failed", "compressions_failed_total"),
    ("decompressions", "decompressions_total"),
];
