# `goreleaser release --snapshot --clean` builds everything and publishes nothing. The npm and Python
# packages go into bin/packages, because dist/ must be empty after the first hooks; the rest goes into dist/.
version: 2
project_name: murmurate

git:
  ignore_tags: ["contrib/*"]

snapshot:
  version_template: "0.7.0+devel" # `go generate .` copies the number from VERSION

before:
  hooks:
    - deploy/licenses bin/THIRD_PARTY_LICENSES
    - deploy/manual bin/.manual # hidden, so that Go and the tests do not take its copies for sources
    - node deploy/packages/npm.mjs client bin/packages
    - '{{ envOrDefault "PYTHON" "python3" }} deploy/packages/wheels.py client bin/packages'

builds:
  - main: ./cmd/murmurate
    env: [CGO_ENABLED=0]
    flags: [-trimpath, -pgo=deploy/release.pgo]
    ldflags: ["-s -w -X github.com/murmurate/murmurate.linkedVersion=v{{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    goos: [linux, darwin, windows]
    goarch: [amd64, arm64]
    hooks:
      post:
        - node deploy/packages/npm.mjs daemon bin/packages {{ .Os }}/{{ .Arch }} "{{ .Path }}" bin/THIRD_PARTY_LICENSES
        - '{{ envOrDefault "PYTHON" "python3" }} deploy/packages/wheels.py daemon bin/packages {{ .Os }}/{{ .Arch }} "{{ .Path }}" bin/THIRD_PARTY_LICENSES'

archives:
  - formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    files:
      - {src: bin/.manual/doc, dst: .}
      - {src: bin/.manual/man, dst: man}
      - {src: bin/THIRD_PARTY_LICENSES, strip_parent: true}

nfpms:
  - formats: [deb]
    file_name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Arch }}"
    description: |-
      Rate limiter that runs as a peer-to-peer cluster
      Murmurate enforces rate limits and quotas across the instances of an API,
      without Redis or any other store.
    homepage: https://github.com/murmurate/murmurate
    maintainer: The Murmurate project
    license: Apache-2.0
    section: net
    dependencies: [adduser, procps]
    recommends: [ca-certificates]
    mtime: "{{ .CommitDate }}"
    umask: 0o022
    contents:
      - {src: deploy/systemd/murmurate.service, dst: /usr/lib/systemd/system/murmurate.service}
      - {dst: /etc/murmurate, type: dir, file_info: {mode: 0o750}}
      - {src: deploy/systemd/murmurate.yaml, dst: /etc/murmurate/murmurate.yaml, type: config, file_info: {mode: 0o640}}
      - {src: bin/.manual/man/man1/*, dst: /usr/share/man/man1/}
      - {src: bin/.manual/doc, dst: /usr/share/doc/murmurate, type: tree}
      - {src: LICENSE, dst: /usr/share/doc/murmurate/copyright}
      - {src: bin/THIRD_PARTY_LICENSES, dst: /usr/share/doc/murmurate/THIRD_PARTY_LICENSES}
    scripts:
      postinstall: deploy/deb/postinst
      preremove: deploy/deb/prerm
      postremove: deploy/deb/postrm

checksum:
  name_template: checksums.txt
  extra_files:
    - glob: bin/packages/*

changelog:
  disable: true

release:
  github: {owner: murmurate, name: murmurate}
  prerelease: auto
  extra_files:
    - glob: bin/packages/*
  header: |
    See the [changelog](https://github.com/murmurate/murmurate/blob/{{ .Tag }}/CHANGELOG.md)
    and [how to install](https://github.com/murmurate/murmurate/blob/{{ .Tag }}/docs/start/production.md).
