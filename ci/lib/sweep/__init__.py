"""The parts of ci/sweep that read what the simulator prints.

| file | its job |
|---|---|
| `hunt` | `ci/sweep --hunt`: new seeds for a time |
| `schedule` | which scenario and seeds the hunt runs next |
| `turns` | running those seeds, and reading the result |
| `points` | `ci/sweep --points`: new seeds until every point is met |
| `open_transcripts` | `ci/sweep --open` |
"""
