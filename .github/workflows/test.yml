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
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD"
      - run: ci/test

  all:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    container:
      # Debian 12 has Redis 7.0, from which the transcripts are recorded.
      image: rust:1.95-bookworm
      # The harness makes network namespaces and mounts file systems. Servers that it leaves need a parent.
      options: --privileged --init
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          # The step `interface` reads released commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup toolchain install nightly --profile minimal
      - run: ci/test all
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports
          path: target/jepsen
