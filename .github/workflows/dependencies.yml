# Checks the crates of Cargo.lock by deny.toml: known advisories, licenses and sources.
name: dependencies

on:
  pull_request:
    paths: ["**/Cargo.toml", Cargo.lock, deny.toml]
  # An advisory can appear while the code stays the same.
  schedule:
    - cron: "47 2 * * *"
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  deny:
    runs-on: ubuntu-24.04
    container: rust:1.100-bookworm
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v3
      - run: micromamba create --quiet --yes --prefix "$PWD/target/deny" --channel conda-forge cargo-deny=0.19.0
      - run: target/deny/bin/cargo-deny --locked --workspace check advisories licenses sources
