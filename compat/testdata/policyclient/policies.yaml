# Each policy has settings that release 0.3 lacks.
policies:
  - name: quarter
    limits:
      - {name: month, algorithm: quota, rate: 50/month}
      - {name: quarter, algorithm: quota, rate: 100/quarter, anchor: 15}
  - name: unlimited
    limits: [{algorithm: quota, rate: 100/month, unit: images}]
    tiers: {by: attr:plan, sets: [{name: staff, unlimited: true}]}
  - name: spill
    store_keys: true
    keep_usage: 400d
    limits:
      - {name: month, algorithm: quota, rate: 100/month, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 5/lifetime}
  - name: priced
    limits: [{algorithm: quota, rate: 5/month, unit: usd}]
    prices:
      by: attr:model
      sets:
        - {name: "large-*", costs: {input_tokens: 3}, above: [{input_tokens: 200k, costs: {input_tokens: 6}}]}
