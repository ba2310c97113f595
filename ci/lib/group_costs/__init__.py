"""ci/group-costs."""
