"""ci/threads: throughput and latency against the number of I/O threads."""
