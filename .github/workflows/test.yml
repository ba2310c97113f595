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
    container:
      image: rust:1.100-bookworm
      # Servers that tests leave need a parent.
      options: --init
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    # With an empty cache it takes most of an hour on two cores.
    timeout-minutes: 120
    env:
      # Incremental builds would make the cache much larger.
      CARGO_INCREMENTAL: 0
      # A repository has 10 GB for caches, and GitHub deletes the least recently used ones beyond that.
      CACHED: |
        ~/.cache/seawall-ci
        /usr/local/cargo/registry
    steps:
      - name: Make room for the builds by deleting the runner's Android and .NET kits
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      # Without zstd the cache is packed with gzip, which takes many minutes.
      - run: apt-get update && apt-get install -y --no-install-recommends zstd
      # Cargo deletes no outdated build, so the cache starts empty each month, and with each new compiler or Cargo.lock.
      - id: key
        run: echo "prefix=landing-$(date +%Y-%m)-$RUST_VERSION-$(git rev-parse --short=12 HEAD:Cargo.lock)" >>"$GITHUB_OUTPUT"
      - id: cache
        uses: actions/cache/restore@v5
        with:
          path: ${{ env.CACHED }}
          key: ${{ steps.key.outputs.prefix }}-${{ github.sha }}
          restore-keys: ${{ steps.key.outputs.prefix }}-
      - run: .ci/run
      # Only main saves, since pull requests can read its cache, and their own would push it out.
      - if: ${{ !cancelled() && github.ref == 'refs/heads/main' && steps.cache.outcome == 'success' && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v5
        with:
          path: ${{ env.CACHED }}
          key: ${{ steps.cache.outputs.cache-primary-key }}

  macos:
    runs-on: macos-15
    timeout-minutes: 90
    env:
      CARGO_INCREMENTAL: 0
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      # Homebrew's bash may come first on the PATH, and the scripts must work with Apple's.
      - name: Build, and fail over in each topology of the playground
        run: |
          /bin/bash ci/install build
          for topology in sentinel cluster group strong-cluster; do
            for fault in kill cut; do
              echo "$fault primary" | /bin/bash ci/playground "$topology" | tee report
              grep -q ' instead of ' report
            done
          done
      - run: /bin/bash ci/cargo-test --package seawall --test transcripts
      - name: Run a command beside a server for tests
        run: |
          target/debug/seawall test-server -- sh -c "target/debug/seawall cli -u \"\$REDIS_URL\" PING" | tee reply
          grep -qx PONG reply

  plan:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.plan.outputs.jobs }}
    steps:
      - uses: actions/checkout@v6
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
      image: rust:1.100-bookworm
      # The harness makes network namespaces and mounts file systems. Servers that it leaves need a parent.
      # Chromium needs more shared memory than Docker's 64 MB.
      options: --privileged --init --shm-size 1g
      volumes:
        # Tests run container engines in /tmp, and their overlay file systems cannot lie on that of this container.
        - scratch:/tmp
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    # The steps of a job can take 80 minutes, and each job builds all that it needs.
    timeout-minutes: 240
    steps:
      - name: Make room for the builds by deleting the runner's Android and .NET kits
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v6
        with:
          # Some steps build an earlier release, or install its chart.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
      # The checks need Node.js 26, and Debian 12 has 18.
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      - if: contains(matrix.steps, 'strong-cluster-clients')
        run: apt-get update && apt-get install -y --no-install-recommends default-jdk-headless
      - env:
          STEPS: ${{ matrix.steps }}
        run: echo "$STEPS" | xargs ci/test --keep-going tools peers
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: reports-${{ strategy.job-index }}
          path: target/jepsen
          if-no-files-found: ignore
