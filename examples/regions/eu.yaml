node: {name: eu-1, data_dir: data/eu}
policies:
  - name: rate
    match: {host: api.example.com}
    limits: [{algorithm: token_bucket, rate: 600/min}]
  - name: month
    match: {host: api.example.com}
    limits: [{algorithm: quota, rate: 100k/month}]
