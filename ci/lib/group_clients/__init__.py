"""ci/group-clients."""
