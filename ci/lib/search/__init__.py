"""For ci/search."""
