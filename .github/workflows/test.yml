# The landing tier for each change, and both tiers with new seeds each night.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  landing:
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD"
      - run: ci/test

  plan:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.plan.outputs.jobs }}
    steps:
      - uses: actions/checkout@v4
      - id: plan
        run: |
          jobs=$(ci/test --jobs)
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  long:
    needs: plan
    name: ${{ matrix.steps }}
    strategy:
      fail-fast: false
      matrix:
        steps: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-24.04
    container:
      # Debian 12 has Redis 7.0, from which the transcripts are recorded.
      image: rust:1.95-bookworm
      # The harness makes network namespaces and mounts file systems. Servers that it leaves need a parent.
      options: --privileged --init
    # Six steps of ten minutes, and their builds.
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - if: contains(matrix.steps, 'sanitize')
        run: rustup toolchain install nightly --profile minimal
      - if: contains(matrix.steps, 'strong-cluster-clients')
        run: apt-get update && apt-get install -y --no-install-recommends default-jdk-headless
      - env:
          STEPS: ${{ matrix.steps }}
        run: echo "$STEPS" | xargs ci/test --keep-going tools peers
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ strategy.job-index }}
          path: target/jepsen
          if-no-files-found: ignore
