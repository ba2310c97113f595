"""Mutation testing of the simulator: ci/mutants."""
