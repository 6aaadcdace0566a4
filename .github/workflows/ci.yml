name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      options: --privileged --init # the tests create namespaces and cgroups, and leave orphans to be reaped
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ~/.cache/ccache
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      # A hosted runner is not the machine that .ci/run describes, so skipped tests do not fail here.
      - run: CI=false .ci/run quick

  # Needs the machine that .ci/run describes. The repository variable KITH_RUNNER is the label of that runner.
  # The tests run as root, so this job is not for pull requests.
  selection:
    if: github.event_name == 'push' && vars.KITH_RUNNER != ''
    runs-on: ${{ vars.KITH_RUNNER }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/run
        env:
          KITH_BASE: ${{ github.event.before }}
