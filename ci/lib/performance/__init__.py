"""ci/performance: the figures and the chart of docs/performance.md, and the table of the README."""
