# As silent.yaml, in the few seconds that a run of 10,000 peers can afford.
peers: 1000
until: 8s
warm: true
latency: planetlab
check: off
services: none
converge: off
measure: 2s
faults:
  - {at: 4s, kind: power, who: 17}
