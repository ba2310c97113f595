"""The parts of ci/flex."""
