# What the tokens of the service pg-db may do, besides seeing services and hosts.
role: app:pg-db
rules:
  - {may: write, on: ["key:patroni/pg/*", "session:*"]}
