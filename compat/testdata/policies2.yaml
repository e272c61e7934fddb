# The fields of policies that 069f779 added.
policies:
  - name: api
    match: {host: [example.com, "*.example.com"], path: [/v1/**, /oauth/token*]}
    key: [lower(body:user) | ip/24]
    limits:
      - {name: minute, algorithm: sliding_window, rate: 600/min, count_from: "attr:per_minute", max_count: 60k}
      - {name: daily, algorithm: fixed_window, rate: 1M/day, unit: tokens}
    overrides: [{cidr: 198.51.100.0/24, blocked: true}]
    cost:
      named: [{name: credits, limits: [daily], attr: credits, default: 0, max: 1000}]
  - name: reports
    match:
      path_regex: ^/v1/reports/[0-9]+$
      case_sensitive: true
      cidr: [192.0.2.0/24]
      header: [{name: Accept, regex: "csv|pdf"}]
      query: [{name: to, regex: "^20"}]
      attribute: [{name: team, regex: "^sales-"}]
    limits: [{algorithm: leaky_bucket, rate: 2/s}]
    deny:
      body: '{"retry_in": {{retry_after}}}'
      content_type: application/json
      headers: [{name: X-Error, value: busy}]
