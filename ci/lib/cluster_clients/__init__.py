"""ci/cluster-clients: client libraries while a strong cluster grows and shrinks."""
