#!/usr/bin/python3
"""postgres_soak.py [VERSION]: random failures of one host, disk, link or daemon lose no commit of a database with `data.sync`.

$KITH_ROUNDS is their number, and $KITH_SEED repeats a run. Half of them strike during an admission, a move or a release.
"""
import contextlib
import os
import random
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import VOLUME, Client, enter_namespaces, started_shop  # noqa: E402

from cluster import Failed, finish  # noqa: E402
from servers import children_of  # noqa: E402


def power_loss(shop, server):
    server.power_off()
    return lambda: shop.reboot(server)


def disk_failure(shop, server):
    server.faults.add("disk")
    server.fail_disk(server.data)
    return lambda: shop.reboot(server)


def partition(shop, server):
    shop.set_partition(server, True)
    return lambda: shop.set_partition(server, False)


def daemon_crash(_shop, server):
    server.stop_daemon(signal.SIGKILL)
    time.sleep(1)  # as systemd would
    server.start_daemon()
    return lambda: None


def daemon_hang(_shop, server):
    pid, = children_of(server.daemon.pid)
    server.faults.add("hang")
    os.kill(pid, signal.SIGSTOP)

    def resume():
        os.kill(pid, signal.SIGCONT)
        server.daemon.send_signal(signal.SIGCONT)  # nsenter stops with its child
        server.faults.discard("hang")

    return resume


def admission(shop, servers, _number):
    servers[1].shell(f"kill -9 {shop.receivers(servers[1])[0]}")


def move(shop, servers, number):
    shop.hosts.kith("volume", "move", VOLUME, servers[1 + number % 2].name)


def release(shop, _servers, number):
    shop.deploy(command=f"postgres -c work_mem={4 + number}MB")


def attempt(activity, *arguments):
    """The failure may interrupt it."""
    with contextlib.suppress(Failed):
        activity(*arguments)


def play_round(shop, rng, number):
    servers = shop.await_protection()
    role = rng.choice((0, 0, 0, 1, 1, 2))
    fault = rng.choice((power_loss, power_loss, disk_failure, partition, daemon_crash, daemon_hang))
    activity = rng.choice((None, None, None, admission, move, release))
    print(f"{number}: {fault.__name__} of the {('home', 'standby', 'third host')[role]}",
          f"during {activity.__name__}" if activity else "", flush=True)
    client = Client(servers[1 if role == 2 else 2].address)
    if activity:
        threading.Thread(target=attempt, args=(activity, shop, servers, number), daemon=True).start()
    time.sleep(rng.uniform(0, 8))
    repair = fault(shop, servers[role])
    time.sleep(rng.choice((2, 6, 15)))
    if not activity:  # otherwise it may have been unprotected, and then Kith waits for its host
        client.await_commit()
    repair()
    repaired = time.monotonic()
    shop.hosts.await_voters()
    shop.await_protection(120 - (time.monotonic() - repaired))
    print(f"    protected after {time.monotonic() - repaired:.0f} s; no commits for {shop.settle(client):.1f} s", flush=True)


def main():
    version = int(sys.argv[1]) if sys.argv[1:] else 15
    enter_namespaces(version)
    seed = int(os.environ.get("KITH_SEED") or random.randrange(10**9))
    print(f"the seed is {seed}", flush=True)
    rng = random.Random(seed)
    with started_shop(version) as shop:
        shop.deploy()
        try:
            for number in range(1, int(os.environ.get("KITH_ROUNDS", "60")) + 1):
                play_round(shop, rng, number)
        except Failed:
            shop.show_state()
            raise


if __name__ == "__main__":
    finish(main)
