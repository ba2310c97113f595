"""ci/failovers: servers and sentinels under faults."""
