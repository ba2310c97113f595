"""The parts of ci/sweep that read what the simulator prints."""
