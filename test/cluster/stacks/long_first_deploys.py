#!/usr/bin/python3
"""Five first deploys each of PostgreSQL and RabbitMQ with the health checks that people copy, and a drain after each.

Both checks do harm if they run earlier than in Docker. pg_isready passes during the seed script, before TCP is open, and
rabbitmq-diagnostics creates the Erlang cookie as root.
"""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import app_images  # noqa: E402
from cluster import expect, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

ROUNDS = 5
ROWS = 100000
TIMEOUT_S = 300

POSTGRES = """services:
  server:
    image: {image}
    environment: {{POSTGRES_PASSWORD: test-password}}
    volumes: ["data:/var/lib/postgresql/data", "./seed.sql:/docker-entrypoint-initdb.d/seed.sql:ro"]
    healthcheck: {{test: [CMD, pg_isready, -U, postgres], interval: 10s}}
  migrate:
    image: {image}
    environment: {{PGPASSWORD: test-password}}
    command: [psql, -h, server, -U, postgres, -c, "ALTER TABLE items ADD price int DEFAULT 2"]
    depends_on: {{server: {{condition: service_healthy}}}}
  app:
    image: {image}
    command: [sleep, infinity]
    init: true
    depends_on: {{migrate: {{condition: service_completed_successfully}}}}
volumes:
  data:
"""

RABBITMQ = """services:
  server:
    image: {image}
    volumes: ["data:/var/lib/rabbitmq"]
    healthcheck: {{test: rabbitmq-diagnostics -q ping, interval: 30s, timeout: 30s}}
volumes:
  data:
"""


def kith(cluster, *words):
    return cluster.peers[0].kith(*words, timeout=TIMEOUT_S)


def first_deploys(cluster, name, text):
    """Yields the server of each new stack."""
    file = pathlib.Path(cluster.folder, name + ".yaml")
    file.write_text(text.format(image=cluster.images[name]))
    for number in range(ROUNDS):
        stack = f"{name}{number}"
        kith(cluster, "deploy", "-f", str(file), "-p", stack)
        expect("the restarts of " + stack, [i["restarts"] for i in cluster.instances(stack + "-server")], [0])
        yield stack + "-server"
        kith(cluster, "down", stack, "--volumes")


def drain_host_of(cluster, service):
    host = cluster.instances(service)[0]["node"]
    kith(cluster, "drain", host)
    wait(service + " on the other host", lambda: [i["state"] for i in cluster.instances(service) if i["node"] != host] == ["running"],
         TIMEOUT_S, 1)
    kith(cluster, "undrain", host)


def postgres(cluster):
    """PostgreSQL runs its seed script and then the migration, and has the result of both after a drain."""
    pathlib.Path(cluster.folder, "seed.sql").write_text(f"CREATE TABLE items AS SELECT generate_series(1, {ROWS}) AS id;\n")
    for server in first_deploys(cluster, "postgres", POSTGRES):
        drain_host_of(cluster, server)
        expect("the migrated rows", int(cluster.execute(server, "psql", "-U", "postgres", "-tc", "SELECT sum(price) FROM items")), 2 * ROWS)


def rabbitmq(cluster):
    """RabbitMQ boots at the first attempt, and has its persistent message after a drain."""
    for server in first_deploys(cluster, "rabbitmq", RABBITMQ):
        kith(cluster, "exec", server, "--", "sh", "-ec",
             f"rabbitmqctl await_startup; amqp-declare-queue --durable -q orders; amqp-publish --persistent -r orders -b {server}")
        drain_host_of(cluster, server)
        kith(cluster, "exec", server, "--", "rabbitmqctl", "await_startup")
        expect("the message", cluster.execute(server, "amqp-get", "-q", "orders"), server)


def main():
    images = {"postgres": "oci:%s:postgres" % app_images.layout("postgres"),
              "rabbitmq": app_images.from_dockerfile(pathlib.Path(__file__).resolve().with_name("rabbitmq") / "Dockerfile")}
    with NetworkedCluster(2) as cluster:
        cluster.images = images
        cluster.start().wait_alive(60)
        return story(*on(cluster, postgres, rabbitmq))


if __name__ == "__main__":
    finish(main)
