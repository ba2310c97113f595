"""ci/churn, ci/durability, ci/memory, ci/replication, ci/slot-migration and ci/watching: one module for each. `features` runs by itself."""
