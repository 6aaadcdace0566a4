batch: release
on_failure: stop
deadline: 10m
commands:
  - {scale: api, count: 3, after: [db, 01ARZ3NDEKTSV4RRFFQ69G5FAV], expect: none}
  - {name: db, apply: {service: db, run: {exec: [db]}}}
  - {rename: old, to: new, deadline: 5s}
  - {rm: gone, cascade: true, purge: true}
