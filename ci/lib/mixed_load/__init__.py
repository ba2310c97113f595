"""ci/mixed-load: CPU time and latency under a load like an application's."""
