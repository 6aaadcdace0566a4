# A cluster that has already formed, without services. `scripts/bench keys` runs it with and without a client that writes.
peers: 5
until: 60s
warm: true
services: none
measure: 0s
