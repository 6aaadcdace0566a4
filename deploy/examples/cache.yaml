# A cache that all services of the cluster can share: redis, which gives up what is asked for least once it is full.
# Debian's redis-server has to be on the hosts; `systemctl disable --now redis-server`: Kith starts its own.
# Anybody who reaches the port can read and write: for your inside network only. With a password:
#     --requirepass, SECRET
service: cache
run: {exec: [redis-server, --bind, "${addr}", --port, "${port.redis}", --dir, "${data}", --maxmemory, 256mb, --maxmemory-policy, allkeys-lfu,
             --maxmemory-samples, "10", --save, "3600 1", --protected-mode, "no"]}
ports: {redis: auto}
check: {tcp: redis, every: 1s, timeout: 500ms}
resources: {memory: 320MiB}
partition: quorum    # never two: after a cut the older one would bring back values that were changed meanwhile
data: cache    # written when it ends, so that it starts warm on the same host; elsewhere with nothing
