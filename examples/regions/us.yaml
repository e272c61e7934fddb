node: {name: us-1, data_dir: data/us}
policies:
  - name: rate
    limits: [{algorithm: token_bucket, rate: 400/min}]
  - name: month
    limits: [{algorithm: quota, rate: 100k/month}]
