# A tag vVERSION makes every file of a release, and a draft on GitHub that has them. The owner publishes them by hand.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  dependencies:
    uses: ./.github/workflows/dependencies.yml

  checks:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v3
      - run: ci/release --check-version --tag "$GITHUB_REF_NAME"
      - run: ci/manual --book --questions

  linux:
    needs: checks
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      # The program needs the glibc of the system that builds it, and the default image has this Debian.
      image: rust:1.100-bookworm
      # debootstrap mounts /proc.
      options: --privileged
    steps:
      - uses: actions/checkout@v6
      - run: apt-get update && apt-get install -y --no-install-recommends debootstrap python3 redis-tools unzip
      - run: rustup component add llvm-tools
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      - name: Build the server, and run the transcripts against it
        run: |
          server=$(ci/package --build-only)
          SEAWALL_TEST_PROGRAM=$server cargo test --locked --package seawall --test transcripts
      # With the profile of that build, cargo keeps the server that has passed.
      - run: ci/release --part --profile target/pgo/seawall.profdata --output part
      - name: The packed simulator runs
        uses: ./packaging/action
        with:
          from: part/*.whl
          options: --case no-fault
          run: redis-cli -u "$REDIS_URL" SET greeting hello
      - uses: actions/upload-artifact@v7
        with:
          name: part-${{ matrix.runner }}
          path: part

  macos:
    needs: checks
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: ci/release --part --output part
      - name: The server of each package starts for a test
        run: |
          part=$PWD/part
          cd "$RUNNER_TEMP"
          tar xf "$part"/*-macos-arm64.tar.gz --strip-components=1
          python3 -m venv venv
          venv/bin/pip install --no-index "$part"/*.whl
          npm install --prefix . "$part"/*-npm.tar.gz
          for server in bin/seawall venv/bin/seawall node_modules/.bin/seawall; do
            "$server" test-server -- true
          done
      - uses: actions/upload-artifact@v7
        with:
          name: part-macos
          path: part

  draft:
    needs: [dependencies, linux, macos]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/download-artifact@v8
        with:
          pattern: part-*
          path: parts
      - run: ci/release --gather parts/* --tag "$GITHUB_REF_NAME" --output release
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag release/*
        env:
          GH_TOKEN: ${{ github.token }}
