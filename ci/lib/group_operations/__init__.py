"""ci/group-operations."""
