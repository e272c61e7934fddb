name: nightly
on:
  schedule: [{cron: "17 3 * * *"}]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  script:
    # Each job has a machine to itself, because most need an idle one.
    strategy:
      fail-fast: false
      max-parallel: 10 # leaves runners for pull requests
      matrix:
        command:
          - .ci/nightly
          - e2e/long/run acceptance
          - e2e/long/run acceptance-processes
          - e2e/long/run activity
          - e2e/long/run alerts
          - e2e/long/run backup
          - e2e/long/run busy
          - e2e/long/run busy-application
          - e2e/long/run chaos
          - e2e/long/run churn
          - e2e/long/run clients
          - e2e/long/run clocks
          - e2e/long/run core
          - e2e/long/run crashes
          - e2e/long/run cuts
          - e2e/long/run embedded
          - e2e/long/run failover
          # These rows need a larger machine.
          - e2e/long/run fleet -skip '/^(start-together|clients-together|client-joins|idle-clients-97)$'
          - e2e/long/run flood
          - e2e/long/run fuzz
          - e2e/long/run integration
          # These runners have cgroup v2. The job has steps for it, but has only ever run with v1.
          - e2e/long/run kubernetes
          - e2e/long/run million
          - e2e/long/run mutations
          - e2e/long/run overload
          - e2e/long/run quotas
          - e2e/long/run race
          - e2e/long/run release
          - e2e/long/run replay
          - e2e/long/run rolling
          - e2e/long/run scaling
          - e2e/long/run shifts
          - e2e/long/run soak
          - e2e/long/run stop
          - e2e/long/run suggest
          - e2e/long/run upgrade
          - e2e/long/run usage
          - e2e/long/run windows
          - e2e/long/run years
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/scheduled ${{ matrix.command }}
      minutes: 360
      # Go's programs do not start under the Wine of Debian 12.
      release: ${{ matrix.command == 'e2e/long/run windows' && 'trixie' || 'bookworm' }}
