version: "2"
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errname
    - errorlint
    - exhaustive
    - forbidigo
    - gocritic
    - gosec
    - intrange
    - misspell
    - nilerr
    - noctx
    - nolintlint
    - revive
    - sloglint
    - unconvert
    - unparam
    - usestdlibvars
    - wastedassign
  settings:
    exhaustive:
      # This cannot be set for each type. The tests of limiter require every case
      # in a switch over limiter.Algorithm, even if it has a default.
      default-signifies-exhaustive: true
      ignore-constants: # these have the type limiter.Algorithm, but are kinds of records and slots
        - /limiter\.(recordOf\w+|cooldownBit|markerAlgorithm|pauseAlgorithm)$
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|After|Tick|NewTimer|NewTicker|Sleep)$
          msg: pure packages take the time as an argument
    gosec:
      excludes:
        - G115 # conversions between integer sizes are checked where bounds matter
        - G104 # errcheck does this
        - G705 # no answer is HTML, and its taint analysis differs from run to run
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: var-naming
        - name: receiver-naming
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: unused-parameter
        - name: indent-error-flow
        - name: superfluous-else
  exclusions:
    rules:
      - path-except: ^(limiter|ring|policy|cluster/hotkey)/
        linters: [forbidigo]
      - path: _test\.go$|^e2e/internal/harness/
        linters: [forbidigo, gosec, noctx, unparam, errcheck, bodyclose]
      - path: ^config/files\.go$ # whether gosec follows a path to here varies, too
        linters: [nolintlint]
      - path: ^httpapi/limitwarnings\.go$ # a request's text is only in attributes, which slog quotes
        linters: [gosec]
        text: G706
      - path: ^limiter/(limitertest/|keyspace/run\.go$)
        linters: [forbidigo]
formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes: [github.com/murmurate/murmurate]
