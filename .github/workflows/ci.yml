name: ci
on:
  push: {branches: [main]}
  pull_request:
  workflow_call: # by release.yml
permissions:
  contents: read
jobs:
  lane:
    strategy:
      fail-fast: false
      matrix:
        lane: [clients, deploy, upgrade, faults, core, full, race]
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run ${{ matrix.lane }}
      minutes: 60
  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container: buildpack-deps:bookworm
    env:
      GOFLAGS: -buildvcs=false # git refuses the checkout, which belongs to the runner's user
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", check-latest: true, cache: false} # as in release.yml
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
