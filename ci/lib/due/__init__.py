"""Runs the steps of the long tier that are due, and records their results. docs/testing/README.md describes it.

| file | its job |
|---|---|
| `tables` | ci/status.tsv and ci/findings.tsv |
| `points` | ci/points.tsv |
| `steps` | what ci/test says of its steps |
| `inputs` | ci/lib/steps/inputs.toml |
| `history` | which inputs have changed since a step's last run |
| `survey`, `policy` | which steps are due, why, and in which order |
| `logs` | what the log of a step says: failing seeds, lost writes, timeouts |
| `tree` | the copy of HEAD in which steps run |
| `supervisor`, `commands` | running a command so that none of its processes stays behind |
| `run` | `ci/test due` |
| `status` | `ci/test status` |
"""
