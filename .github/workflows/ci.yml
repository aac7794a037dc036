name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      options:
        description: Options of .ci/run
        type: string
        default: ""

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.options == '--full' && 180 || 90 }}
    # .ci/run installs Debian's packages as root. Tests that kill servers need an init, and the browser shared memory.
    container:
      image: debian:12
      options: --init --shm-size 10g
    steps:
      - run: apt-get update && apt-get install -y bzip2 ca-certificates curl git procps
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Debian's own Python is too old.
      - run: |
          micromamba create --yes --prefix /usr/local/python --channel conda-forge "python=$(cat .python-version)"
          echo /usr/local/python/bin >>"$GITHUB_PATH"
      # mypy's results, and the stamps of the stages that have passed.
      - uses: actions/cache@v4
        with:
          path: ~/.cache/memql-ci
          key: checks-${{ github.run_id }}
          restore-keys: checks-
      - run: .ci/run ${{ inputs.options }}
