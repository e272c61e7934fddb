name: latest frameworks
on:
  schedule: [{cron: "43 4 * * *"}]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  latest:
    strategy:
      fail-fast: false
      matrix:
        language: [python, nodejs]
    uses: ./.github/workflows/debian.yml
    with:
      # Debian's interpreters are too old for the latest frameworks, so this takes conda-forge's.
      command: |
        micromamba create -q -y -p /opt/latest -c conda-forge ${{ matrix.language }}
        PATH=/opt/latest/bin:$PATH .ci/latest ${{ matrix.language }}
      minutes: 45
