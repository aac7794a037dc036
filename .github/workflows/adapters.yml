# The adapters whose frameworks ci.yml leaves out, and the other one that relies on a private name. The frameworks are
# installed in their newest versions, so the weekly run finds a release that breaks an adapter.
name: Adapters

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  adapters:
    strategy:
      fail-fast: false
      matrix:
        suite: [pydantic_ai, llama_index, google_adk, sdk_messages, openai_agents]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        id: python
        with:
          python-version-file: .python-version
      - run: ./run test-adapters ${{ matrix.suite }}
        env:
          MEMQL_PYTHON: ${{ steps.python.outputs.python-path }}
