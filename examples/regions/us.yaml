node: {name: us-1, data_dir: data/us}
policies:
  - name: rate
    match: {host: api.example.com}
    limits: [{algorithm: token_bucket, rate: 400/min}]
  - name: month
    match: {host: api.example.com}
    limits: [{algorithm: quota, rate: 100k/month}]
