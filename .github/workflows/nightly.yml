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
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of versions take earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with: { node-version: ^26.14 }
      - uses: actions/setup-go@v6
        with: { go-version: '1.27', cache: false }
      - uses: mamba-org/setup-micromamba@v2
      # What .ci/run compiles: Prometheus, VictoriaMetrics, further senders, the kernels, and the Go programs of tests.
      - uses: actions/cache@v4
        with:
          path: |
            ${{ runner.temp }}/cache/timbala-ci/prometheus-*
            ${{ runner.temp }}/cache/timbala-ci/victoriametrics-*
            ${{ runner.temp }}/cache/timbala-ci/collector-*
            ${{ runner.temp }}/cache/timbala-ci/senders-*
            ${{ runner.temp }}/cache/timbala-ci/kernels
            ${{ runner.temp }}/cache/go-build
          key: ${{ github.workflow }}-${{ runner.arch }}-${{ hashFiles('.ci/*', 'test/**/go.sum', 'kernels/**', 'test/support/last-release.ts') }}
          restore-keys: ${{ github.workflow }}-${{ runner.arch }}-
      # As root, because it installs packages and makes network namespaces.
      - run: sudo --preserve-env=CI env "PATH=$PATH" "XDG_CACHE_HOME=$RUNNER_TEMP/cache" bash .ci/run all
      # The cache is saved by the runner's own user.
      - run: sudo chown -R "$USER" "$RUNNER_TEMP/cache"
