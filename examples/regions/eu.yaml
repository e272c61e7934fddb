node: {name: eu-1, data_dir: data/eu}
policies:
  - name: rate
    limits: [{algorithm: token_bucket, rate: 600/min}]
  - name: month
    limits: [{algorithm: quota, rate: 100k/month}]
