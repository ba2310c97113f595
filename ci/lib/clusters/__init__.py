"""ci/clusters: clusters of real processes, and what an operator does with them."""
