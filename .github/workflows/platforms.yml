# The quick tests on each system that MemQL can be installed on. ci.yml runs all checks on one of them.
name: Platforms

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  quick-tests:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        id: python
        with:
          python-version-file: .python-version
      - run: ./run test && ./run test tests -m "not slow"
        env:
          MEMQL_PYTHON: ${{ steps.python.outputs.python-path }}
