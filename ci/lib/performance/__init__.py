"""ci/performance: the figures of docs/performance.md, and the chart of the README."""
