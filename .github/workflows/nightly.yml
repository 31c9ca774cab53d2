# All tests, with a fresh seed, which the run prints.
name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of versions take earlier releases from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      # As root, because it installs packages and makes network namespaces.
      - run: sudo --preserve-env=CI env "PATH=$PATH" bash .ci/run all
