# Runs the gate, .ci/run, for each pull request and each push to main.
name: gate

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The labs need Debian 12's packages, and root with the right to make namespaces and mounts.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    env:
      GOTOOLCHAIN: auto # the image would otherwise ignore the toolchain of go.mod
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build the released commits
          persist-credentials: false
      - name: Install micromamba, which installs the linters
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Run the gate
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run
