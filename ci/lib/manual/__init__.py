"""ci/manual."""
