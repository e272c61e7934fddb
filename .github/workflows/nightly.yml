name: nightly
on:
  schedule: [{cron: "17 3 * * *"}]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  script:
    # Each script has a machine to itself, because most need an idle one.
    strategy:
      fail-fast: false
      max-parallel: 10 # leaves runners for pull requests
      matrix:
        command:
          - .ci/nightly
          - e2e/long/acceptance
          - e2e/long/acceptance-processes
          - e2e/long/activity
          - e2e/long/alerts
          - e2e/long/backup
          - e2e/long/busy
          - e2e/long/busy-application
          - e2e/long/chaos
          - e2e/long/churn
          - e2e/long/clients
          - e2e/long/clocks
          - e2e/long/core
          - e2e/long/crashes
          - e2e/long/cuts
          - e2e/long/embedded
          - e2e/long/failover
          # These rows need a larger machine.
          - e2e/long/fleet -skip '/^(start-together|clients-together|client-joins|idle-clients-97)$'
          - e2e/long/flood
          - e2e/long/fuzz
          # These runners have cgroup v2. The script has steps for it, but has only ever run with v1.
          - e2e/long/kubernetes
          - e2e/long/million
          - e2e/long/mutations
          - e2e/long/overload
          - e2e/long/quotas
          - e2e/long/race
          - e2e/long/release
          - e2e/long/replay
          - e2e/long/rolling
          - e2e/long/scaling
          - e2e/long/shifts
          - e2e/long/soak
          - e2e/long/stop
          - e2e/long/suggest
          - e2e/long/upgrade
          - e2e/long/usage
          - e2e/long/windows
          - e2e/long/years
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0} # some tests build an earlier release
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v3 # for the test programs that Ubuntu lacks
      # Root installs packages and creates network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/scheduled ${{ matrix.command }}
