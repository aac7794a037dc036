# All random examples from new seeds, and all installations. CONTRIBUTING.md says what to do with a seed that fails.
name: Full checks

on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/ci.yml
    with:
      options: --full
