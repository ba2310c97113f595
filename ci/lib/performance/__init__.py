"""ci/performance: the figures of docs/performance.md, docs/failovers.md and the README."""
