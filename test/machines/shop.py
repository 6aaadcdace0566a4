"""The README's stack: three web replicas behind HTTPS, and PostgreSQL with a standby copy and backups."""
import contextlib
import http.client
import socket
import ssl
import time

import images
import machine_images
from cluster import Failed, expect
from copy_lab import copy_time_ms
from lab import until
from ledger import stored_rows

NAME, VOLUME = "shop.example", "shop_rows"
# An emulated host can stall for longer than the default lease, and needs minutes to take a volume over.
COMPOSE = """services:
  web:
    image: web:1
    pull_policy: never
    init: true
    expose: [8000]
    deploy: {replicas: 3}
    x-kith: {ingress: shop.example}
  db:
    image: db:1
    pull_policy: never
    ports: ["5432:5432"]
    stop_grace_period: 2m
    healthcheck: {test: pg_isready -h 127.0.0.1 -t 25, interval: 30s, start_period: 10m}
    volumes: [rows:/data]
    x-kith:
      data: {copies: 1, lease: 20s, max_loss: 10m, failover_wait: 2m}
      backup: {to: /mnt/backups, every: 720h}
volumes: {rows: {}}
"""
ORDER = """#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
PGCONNECT_TIMEOUT=20 psql -h db -U postgres -c "insert into ledger values ($QUERY_STRING)" 2>&1
"""
PROGRAMS = "/usr/lib/postgresql/15/bin"
# client.tar has psql. server.tar has the rest, and an initialised database.
LAYERS = r"""
add() {
    for file; do
        echo "$file"
        chroot "$DATABASES" /lib64/ld-linux-x86-64.so.2 --list "$file" | grep -o '/[^ ]* (' | tr -d ' ('
    done | sort -u | while read -r file; do
        [ -e "root$file" ] || install -D "$DATABASES$(echo "$file" | sed s,/lib64/,/lib/x86_64-linux-gnu/,)" "root$file"
    done
}
mkdir -p root/etc
mkdir -m 1777 root/tmp
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n' >root/etc/passwd
add $PROGRAMS/psql $PROGRAMS/pg_isready
tar --numeric-owner -C root -cvf client.tar . | grep -v '/$' >client.list
add $PROGRAMS/postgres $PROGRAMS/initdb $PROGRAMS/pg_receivewal $PROGRAMS/../lib/plpgsql.so $PROGRAMS/../lib/dict_snowball.so
mkdir -p root/usr/share/zoneinfo root/dev
cp -r "$DATABASES/usr/share/postgresql" root/usr/share
install -D /bin/busybox root/bin/sh
install -m 666 /dev/null root/dev/null
install -d -o 999 -g 999 -m 700 root/data root/var/run/postgresql
chroot --userspec=999:999 root $PROGRAMS/initdb --no-sync --no-locale --auth=trust --data-checksums --wal-segsize=4 /data
echo 'create table ledger (n bigint)' | chroot --userspec=999:999 root $PROGRAMS/postgres --single -D /data postgres
echo 'host all all all trust' >>root/data/pg_hba.conf
printf "listen_addresses = '*'\njit = off\nautovacuum = off\nrecovery_init_sync_method = syncfs\n" >>root/data/postgresql.conf
# ICU's tables are half of the image, and no collation uses them.
echo 'const char icudt72_dat[64];' | cc -shared -xc - -o root/lib/x86_64-linux-gnu/libicudata.so.72
rm -r root/bin root/dev root/usr/share/postgresql/15/extension root/usr/share/postgresql/15/man
tar --numeric-owner -C root -cf server.tar --exclude-from client.list .
rm -r root
"""


def write_images(lab):
    """Returns an OCI layout with the tags web and db."""
    layout, env = lab.directory / "shop-images", ["PATH=/bin:" + PROGRAMS]
    if layout.exists():
        return layout
    built = machine_images.build("postgres", LAYERS, DATABASES=machine_images.databases(), PROGRAMS=PROGRAMS)
    shared = [images.layer({"www": None, "www/cgi-bin": None, "www/cgi-bin/order": ORDER}), (built / "client.tar").read_bytes()]
    images.write_image(layout, "web", shared, {"Env": env, "Cmd": ["httpd", "-f", "-p", "8000", "-h", "/www"]})
    images.write_image(layout, "db", [*shared, (built / "server.tar").read_bytes()],
                       {"Env": env, "Cmd": ["postgres", "-D", "/data"], "User": "postgres", "StopSignal": "SIGINT"})
    return layout


def push_image(lab, name, stack="shop", via=None):
    lab.kith("push", "oci:%s:%s" % (write_images(lab), name), "--as", name + ":1", "-p", stack, via=via)


def order(lab, machine, timeout_s=60):
    """Commits a row through the machine's ingress, with a verified certificate. Returns the row."""
    row = time.time_ns()
    trust = ssl.create_default_context(cafile=lab.home / "ca.pem")
    try:
        with contextlib.closing(http.client.HTTPConnection(NAME)) as connection:
            connection.sock = trust.wrap_socket(socket.create_connection((machine.address, 443), timeout_s), server_hostname=NAME)
            connection.request("GET", "/cgi-bin/order?%d" % row)
            expect("the response of " + machine.name, connection.getresponse().read(), b"INSERT 0 1\n")
    except (OSError, http.client.HTTPException) as e:
        raise Failed("HTTPS on %s: %r" % (machine.name, e)) from e
    return row


def database_host(lab):
    """By the machines' process tables. Fails unless exactly one of them runs PostgreSQL."""
    found = [machine for machine in lab.running() if machine.run("pidof postgres")[0] == 0]
    expect("machines that run PostgreSQL", len(found), 1)
    return found[0]


def database_pid(machine):
    return machine.do("pgrep -xo postgres")


def await_copy(lab, name=VOLUME):
    """Waits for a standby copy that has everything written so far."""
    def is_copied():
        volume = lab.volume(name)
        if volume.get("problem") or not any(copy_time_ms(copy) > since_ms for copy in volume.get("copies", [])):
            raise Failed(str(volume))
        return True

    since_ms = 1000 * (lab.clock.now() + 1)  # the clocks differ by less
    until("a current copy of " + name, is_copied)


def await_orders(lab):
    rows = {until("an order through " + machine.name, lambda m=machine: order(lab, m)) for machine in lab.running()}
    expect("orders that the database lacks", rows - until("the rows", lambda: stored_rows(lab.running()[0])), set())


def await_healthy(lab):
    lab.await_members()
    await_copy(lab)
    await_orders(lab)
    until("kith status to succeed", lambda: lab.kith("status", via=lab.a))
