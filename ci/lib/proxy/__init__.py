"""The code of ci/proxy."""
