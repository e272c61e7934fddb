policies:
  - name: api
    match: {path: /v1/**}
    key: [header:X-Api-Key | ip]    # the API key, or else the client's address
    limits:
      - {name: burst, algorithm: token_bucket, rate: 20/s}
      - {name: hour, algorithm: sliding_window, rate: 5000/h}
  - name: login
    match: {path: /login, method: [POST]}
    key: [ip]
    limits:
      - {algorithm: sliding_log, rate: 5/15min}
