# A service of 2,000 instances is applied: how long until every host has all placements on its disk. What they need is not
# there, so they wait: else what their hosts say of their starts would be most of the messages.
peers: 200
until: 8s
warm: true
latency: planetlab
check: off
converge: off
measure: 1s
apply:
  - {at: 2s, file: place-services.yaml}
