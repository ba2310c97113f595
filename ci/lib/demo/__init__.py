"""ci/demo."""
