"""ci/sim-test."""
