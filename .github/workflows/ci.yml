# All steps are in .ci/run, so that they also run on any other machine.
name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of versions take earlier releases from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      # As root, because it installs packages and makes network namespaces.
      - run: sudo --preserve-env=CI env "PATH=$PATH" bash .ci/run
