# 10,000 instances start on 1,000 hosts. It needs 11.5 GB of memory and 11 minutes.
peers: 1000
until: 16s
warm: true
latency: planetlab
check: off
converge: off
measure: 1s
apply:
  - {at: 2s, file: deploy-services.yaml}
