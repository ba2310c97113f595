"""ci/cluster-size and ci/cluster-forming."""
