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
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0} # e2e builds the last release
      - uses: actions/setup-go@v6
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v3 # for the test programs that Ubuntu lacks
      # Root installs packages and creates network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run ${{ matrix.lane }}
  vulnerabilities:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with: {go-version: "1.27", check-latest: true} # as in release.yml
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
