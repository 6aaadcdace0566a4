# 10,000 instances start on 1,000 hosts. The duration leaves the slowest host time to have all of them as healthy.
peers: 1000
until: 20s
warm: true
latency: planetlab
check: off
converge: off
measure: 1s
apply:
  - {at: 2s, file: deploy-services.yaml}
