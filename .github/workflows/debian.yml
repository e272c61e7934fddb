# Runs one command of another workflow as root in Debian, whose packages .ci/install names.
name: debian
on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
      minutes: {type: number, required: true}
      release: {type: string, default: bookworm} # Debian 12
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.minutes }}
    container:
      # It adds a C compiler, procps and git to Debian. Without git, the checkout would have no history.
      image: buildpack-deps:${{ inputs.release }}
      # --privileged  The tests create network namespaces, mounts, cgroups and containers.
      # --cgroupns    They set limits in cgroups below the root. That takes the machine's root,
      #               because the container's own has processes, and so passes on no controllers.
      # --init        They wait until orphaned processes are gone. GitHub's process 1 reaps none.
      # --shm-size    Test clusters keep their data in /dev/shm if 2 GiB are free there.
      options: --privileged --cgroupns host --init --shm-size 4g
      volumes:
        - /lib/modules:/lib/modules:ro # .ci/install loads a module for Kubernetes
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false} # some tests build the last release
      - name: Let git use the checkout, which belongs to the runner's user
        run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v7
        with: {go-version-file: go.mod}
      - uses: mamba-org/setup-micromamba@v3 # for the test programs that Debian lacks
        with: {init-shell: none}
      - run: ${{ inputs.command }}
        shell: bash
