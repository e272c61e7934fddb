# yaml-language-server: $schema=../../config.schema.json

# Amazon API Gateway.
#
#   documented                                              policy
#   10,000 requests a second for an account in a region,
#   token bucket, burst 5,000                               aws-account
#   usage plans: rate, burst, and a quota per day, week or
#   month for an API key; the figures are the plan's        aws-usage-plan, by tier
#   429 for both                                            deny_status
#
# Attributes: account, region, plan.
node:
  # Quotas are kept on disk: below the directory that the node is started in, unless
  # the path is absolute. It serves one node; give each its own.
  data_dir: murmurate-data

policies:
  # Of who has no account and no region, all share one counter.
  - name: aws-account
    key: [attr:account, attr:region]
    limits:
      - {algorithm: token_bucket, rate: 10k/s, burst: 5000}

  - name: aws-usage-plan
    match: {header: [{name: X-Api-Key}]}
    key: [header:X-Api-Key]
    limits:
      - {name: throttle, algorithm: token_bucket, rate: 100/s, burst: 200}
      - {name: quota, algorithm: quota, rate: 10k/day}
    tiers:
      by: attr:plan
      sets:
        - name: weekly
          limits:
            - {name: quota, algorithm: quota, rate: 50k/week}
        - name: monthly
          limits:
            - {name: quota, algorithm: quota, rate: 200k/month}
    on_unreachable: share  # keep serving if the cluster loses its majority
    deny_status: 429
