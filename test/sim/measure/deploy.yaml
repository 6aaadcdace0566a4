# 10,000 instances start on 1,000 hosts. docs/internals/sizing.md has the time and memory that it needs.
peers: 1000
until: 16s
warm: true
latency: planetlab
check: off
converge: off
measure: 1s
apply:
  - {at: 2s, file: deploy-services.yaml}
