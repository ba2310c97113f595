# A tag vVERSION makes the packages and the book, and a draft of a release that has them.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  dependencies:
    uses: ./.github/workflows/dependencies.yml

  book:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v3
      - name: Build and check the book
        run: |
          book=seawall-${GITHUB_REF_NAME#v}-manual
          ci/manual --book "target/$book" --questions
          mkdir packages
          tar --create --gzip --file "packages/$book.tar.gz" --directory target "$book"
          cd packages
          sha256sum "$book.tar.gz" > SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: book
          path: packages

  package:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, packages: archive deb image slim sim-image wheel npm chart}
          - {runner: ubuntu-24.04-arm, packages: archive deb image slim sim-image wheel npm}
    runs-on: ${{ matrix.runner }}
    container:
      # The program needs the glibc of the system that builds it, and the default image has this Debian.
      image: rust:1.95-bookworm
      # debootstrap mounts /proc.
      options: --privileged
    steps:
      - uses: actions/checkout@v6
      - run: apt-get update && apt-get install -y --no-install-recommends debootstrap python3 python3-venv redis-tools unzip
      - run: rustup component add llvm-tools
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --system --add safe.directory '*'
      - name: Build the server, and run the transcripts against it
        run: |
          server=$(ci/package --build-only)
          SEAWALL_TEST_PROGRAM=$server cargo test --locked --package seawall --test transcripts
      # With the profile of that build, cargo keeps the server that has passed.
      - run: ci/package ${{ matrix.packages }} --profile target/pgo/seawall.profdata --output packages
      - name: The tag names the program's version
        run: ls packages/seawall-"${GITHUB_REF_NAME#v}"-linux-*
      - name: The packed simulator runs
        uses: ./packaging/action
        with:
          from: packages/*.whl
          options: --case no-fault
          run: redis-cli -u "$REDIS_URL" SET greeting hello
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: packages

  publish:
    needs: [dependencies, book, package]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
      - run: cat ./*/SHA256SUMS > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag SHA256SUMS ./*/seawall*
        env:
          GH_TOKEN: ${{ github.token }}
