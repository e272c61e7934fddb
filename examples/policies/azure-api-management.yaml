# yaml-language-server: $schema=../../config.schema.json

# Azure API Management. Calls, kilobytes and periods are yours to say, there and
# here.
#
#   documented                                              policy
#   rate-limit-by-key: calls="1000" renewal-period="60",
#   sliding, 429 with Retry-After                           azure-rate-limit-by-key
#   quota-by-key: calls="10000" renewal-period="3600",
#   periods from a fixed start on, 403 with Retry-After     azure-quota-by-key-calls
#   quota-by-key: bandwidth="40000" (kilobytes), likewise   azure-quota-by-key-bandwidth
#
# The check charges the call, and is denied if no bytes are left. The settlement
# charges the bytes:
#
#   POST /v1/check   {"attributes":{...},"receipt":true}
#   POST /v1/settle  {"receipt":"...","costs":{"bytes":52000}}
node:
  # Quotas are kept on disk: below the directory that the node is started in, unless
  # the path is absolute. It serves one node; give each its own.
  data_dir: murmurate-data

policies:
  - name: azure-rate-limit-by-key
    key: [header:Ocp-Apim-Subscription-Key | ip]
    limits:
      - {algorithm: sliding_log, rate: 1000/min}

  - name: azure-quota-by-key-calls
    key: [header:Ocp-Apim-Subscription-Key | ip]
    limits:
      - {algorithm: quota, rate: 10k/h}
    on_unreachable: share  # keep serving if the cluster loses its majority

  - name: azure-quota-by-key-bandwidth
    key: [header:Ocp-Apim-Subscription-Key | ip]
    cost:
      named: [{name: bytes, default: 0}]
    limits:
      - {algorithm: quota, rate: 40M/h, unit: bytes}
    on_unreachable: share
