"""ci/churn, ci/durability, ci/memory, ci/replication and ci/watching: one module for each."""
