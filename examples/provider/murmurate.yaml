policies:
  - name: provider
    limits:
      - {algorithm: leaky_bucket, rate: 2/s}
