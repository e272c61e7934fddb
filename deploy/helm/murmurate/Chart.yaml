apiVersion: v2
name: murmurate
description: A rate limiter that runs as a peer-to-peer cluster
type: application
version: 0.7.0
appVersion: "0.7.0"
# The first release that enables matchLabelKeys and unhealthyPodEvictionPolicy.
kubeVersion: ">=1.27.0-0"
home: https://github.com/murmurate/murmurate
keywords: [rate-limiting, quotas]
