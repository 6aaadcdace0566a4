# 10,000 instances start on 1,000 hosts. It runs until the slowest host has all of them as healthy.
peers: 1000
until: 72s
warm: true
latency: planetlab
check: off
converge: off
measure: 1s
apply:
  - {at: 2s, file: deploy-services.yaml}
