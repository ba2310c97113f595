"""ci/cluster-size."""
