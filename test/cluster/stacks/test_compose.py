#!/usr/bin/python3
"""Two Compose files, shaped as example-voting-app and plausible: imported, applied to three hosts, and used over HTTP."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, Peer, expect, expect_in, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.6"

VOTING = """
# What people vote is kept by redis, counted by the worker, and shown out of the db.
services:
  vote:
    image: ${IMAGES}:vote
    depends_on:
      redis: {condition: service_healthy}
    healthcheck:
      test: ["CMD", "wget", "-qO/dev/null", "http://localhost/"]
      interval: 1s
    ports: ["8080:80"]
    networks: [front-tier, back-tier]
  result:
    image: ${IMAGES}:result
    depends_on: {db: {condition: service_healthy}}
    ports: ["8081:80"]
    networks: [front-tier, back-tier]
  worker:
    image: ${IMAGES}:worker
    depends_on: [redis, db]
    networks: [back-tier]
  redis:
    image: ${IMAGES}:store
    command: "6379"
    volumes: ["./healthchecks:/healthchecks"]
    healthcheck: {test: /healthchecks/redis.sh, interval: 1s}
    networks: [back-tier]
  db:
    image: ${IMAGES}:store
    command: ["5432"]
    environment: {POSTGRES_USER: postgres, POSTGRES_PASSWORD: postgres}
    volumes: ["db-data:/data", "./healthchecks:/healthchecks"]
    healthcheck: {test: /healthchecks/postgres.sh, interval: 1s}
    networks: [back-tier]
  seed: {build: ./seed-data, profiles: ["seed"], depends_on: {vote: {condition: service_healthy}}, restart: "no"}
volumes: {db-data: }
networks: {front-tier: , back-tier: }
"""

PLAUSIBLE = """
services:
  plausible_db:
    image: ${IMAGES}:store
    restart: always
    command: "5433"
    volumes: [db-data:/data]
    environment: [POSTGRES_PASSWORD=postgres]
    healthcheck: {test: ["CMD-SHELL", "wget -qO/dev/null http://localhost:5433/"], interval: 1s}
  plausible_events_db:
    image: ${IMAGES}:store
    restart: always
    command: "8123"
    volumes:
      - event-data:/data
      - ./clickhouse/logs.xml:/etc/clickhouse-server/config.d/logs.xml:ro
    ulimits: {nofile: {soft: 262144, hard: 262144}}
    healthcheck: {test: ["CMD-SHELL", "test -s /etc/clickhouse-server/config.d/logs.xml"], interval: 1s}
  plausible:
    image: ${IMAGES}:events
    restart: always
    command: sh -c "/start db createdb && /start db migrate && /start run"
    depends_on:
      plausible_db: {condition: service_healthy}
      plausible_events_db: {condition: service_healthy}
    ports: ["8000:8000"]
    env_file: [plausible-conf.env]
    environment: ["CLICKHOUSE_URL=http://plausible_events_db:8123/cgi-bin", "BASE_URL=${BASE_URL:-http://localhost}"]
volumes: {db-data: {driver: local}, event-data: {driver: local}}
"""

STORE = {"start": 'mkdir -p /data; exec httpd -f -p "$1" -h /srv\n',
         "srv/index.html": "up\n",
         "srv/cgi-bin/add": '#!/bin/sh\necho "$QUERY_STRING" >> /data/log\nprintf "\\r\\nkept\\n"\n',
         "srv/cgi-bin/set": '#!/bin/sh\necho "$QUERY_STRING" > /data/log\nprintf "\\r\\nkept\\n"\n',
         "srv/cgi-bin/all": '#!/bin/sh\nprintf "\\r\\n"\ncat /data/log\n'}
VOTE = {"srv/index.html": "cats or dogs\n",
        "srv/cgi-bin/vote": '#!/bin/sh\nprintf "\\r\\n"\nwget -qO- "http://redis:6379/cgi-bin/add?$QUERY_STRING"\n'}
RESULT = {"srv/cgi-bin/result": '#!/bin/sh\nprintf "\\r\\n"\nwget -qO- http://db:5432/cgi-bin/all\n'}
WORKER = {"start": 'while sleep 0.3; do\n  cats=$(wget -qO- http://redis:6379/cgi-bin/all | grep -c cats)\n'
                   '  wget -qO- "http://db:5432/cgi-bin/set?cats:$cats"\ndone\n'}
EVENTS = {"start": '#!/bin/sh\n[ "$1" = db ] && exec wget -qO- "http://plausible_db:5433/cgi-bin/add?$2"\nexec httpd -f -p 8000 -h /srv\n',
          "srv/cgi-bin/event": '#!/bin/sh\nprintf "\\r\\n"\nwget -qO- "$CLICKHOUSE_URL/add?$SECRET.$QUERY_STRING"\n'
                               'wget -qO- "$CLICKHOUSE_URL/all"\n'}


class Host(Peer):
    """A peer in the network namespace of its number."""

    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Lab(Cluster):
    """Three of them."""

    def __init__(self, hosts):
        self.hosts = hosts
        super().__init__(3, net=NET)
        self.peers = [Host(self, n) for n in (1, 2, 3)]


def make_images(folder):
    httpd = {"Entrypoint": ["httpd", "-f", "-h", "/srv"], "Env": ["PATH=/bin"]}
    shell = {"Entrypoint": ["sh", "/start"], "Env": ["PATH=/bin"]}
    for tag, files, config in (("store", STORE, shell), ("vote", VOTE, httpd), ("result", RESULT, httpd), ("worker", WORKER, shell),
                               ("events", EVENTS, {"Env": ["PATH=/bin"]})):
        images.write_image(folder, tag, [images.layer(files)], config)


def write(cluster, path, text):
    path = os.path.join(cluster.folder, path)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    os.chmod(path, 0o755)
    return path


def port_of(instance):
    ports = instance["ports"]
    return ports[0]["port"] if isinstance(ports, list) else next(iter(ports.values()))


def get(cluster, service, path):
    """A page of the service's instance, as a browser on the first host gets it; empty when there is none."""
    found = cluster.peers[0].ask("instances", service)
    if not found or found[0]["state"] != "running":
        return ""
    url = "http://%s:%d/%s" % (found[0]["addr"], port_of(found[0]), path)
    done = subprocess.run(cluster.hosts.command(1, ["curl", "-s", "-m", "5", url]), capture_output=True, text=True, check=False)
    return done.stdout


def bring_up(cluster, folder, text):
    """What is said while it is imported."""
    write(cluster, folder + "/.env", "IMAGES=oci:%s\n" % cluster.layout)
    compose = write(cluster, folder + "/docker-compose.yml", text)
    done = cluster.kith("import", "compose", compose, check=False)
    expect("import: " + done.stderr, done.returncode, 0)
    cluster.peers[0].kith("apply", write(cluster, folder + "/services.yaml", done.stdout))
    return done.stderr


def voting(cluster):
    """example-voting-app: a vote at one host is shown at another."""
    for name, port in (("redis", 6379), ("postgres", 5432)):
        write(cluster, "voting/healthchecks/%s.sh" % name, "#!/bin/sh\nwget -qO/dev/null http://localhost:%d/\n" % port)
    said = bring_up(cluster, "voting", VOTING)
    for part in ("vote: omitted: networks", "seed: omitted"):
        expect_in("%r in what is said" % part, part, said)
    cluster.wait_healthy(180)
    ports = {name: port_of(cluster.peers[0].ask("instances", name)[0]) for name in ("vote", "result")}
    expect("ports, as they are published", ports, {"vote": 8080, "result": 8081})
    for animal in ("cats", "dogs", "cats"):
        wait("a vote to be kept", lambda a=animal: "kept" in get(cluster, "vote", "cgi-bin/vote?" + a), 60)
    wait("the result", lambda: "cats:2" in get(cluster, "result", "cgi-bin/result"), 60)
    for service in cluster.peers[0].ask("services"):
        cluster.peers[0].kith("rm", "--cascade", service["name"], check=False)
    wait("all to be gone", lambda: not cluster.peers[0].ask("services"), 60)


def plausible(cluster):
    """plausible: its databases are prepared first, and an event is kept."""
    write(cluster, "plausible/clickhouse/logs.xml", "<clickhouse/>\n")
    write(cluster, "plausible/plausible-conf.env", "SECRET='abc'\n")
    said = bring_up(cluster, "plausible", PLAUSIBLE)
    expect_in("what is left out", "plausible_events_db: omitted: ulimits", said)
    cluster.wait_healthy(180)
    wait("an event to be kept", lambda: "abc.seen" in get(cluster, "plausible", "cgi-bin/event?seen"), 60)


def main():
    images.need()
    with Namespaces(3, net=NET) as hosts, Lab(hosts) as cluster:
        cluster.layout = os.path.join(cluster.folder, "layout")
        make_images(cluster.layout)
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, voting, plausible))


finish(main)
