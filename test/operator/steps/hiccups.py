"""Short faults that end without a repair. None of them may cost a write."""
import contextlib
import signal
import threading
import time
from collections.abc import Iterator

from budgets import HICCUP
from processes import descendants, send_signal
from servers import Server, apply_network_faults, children_of
from steps.faults import begin_incident, break_server, repair, settle, stop
from steps.kinds import step
from world import World, now

DURATIONS = ("db 3", "db 9", "db 9", "db 20", "worker 9", "standby 20")
COPIES = ("copies automatic",)
AFTERMATH_S = 10  # a failover may still follow
LATE_LINK_S = 3
SLOW_S, STOLEN_S, RUNNING_S = 25, 0.4, 0.1


@contextlib.contextmanager
def hiccup(world: World, where: str, fault: str) -> Iterator[Server]:
    settle(world, fault)
    yield break_server(world, where, fault)
    watch_aftermath(world)


def watch_aftermath(world: World) -> None:
    world.end_incident()
    time.sleep(AFTERMATH_S)
    repair(world)


def pause(server: Server, pids: list[int], seconds: float) -> None:
    assert server.daemon
    send_signal(pids, signal.SIGSTOP)
    time.sleep(seconds)
    send_signal([*pids, server.daemon.pid], signal.SIGCONT)  # nsenter stops with its child


@step("hiccup", DURATIONS, needs=COPIES, quiet=True)
def pause_daemon(world: World, where: str, seconds: str) -> None:
    with hiccup(world, where, "pause-daemon") as server:
        assert server.daemon
        pause(server, children_of(server.daemon.pid), float(seconds))


@step("hiccup", DURATIONS, needs=COPIES, quiet=True)
def stall_disk(world: World, where: str, seconds: str) -> None:
    with hiccup(world, where, "stall-disk") as server:
        server.hang_disk(server.mounted[-1])
        time.sleep(float(seconds))
        server.resume_disk()


@step("hiccup", ("db", "worker"), needs=COPIES, quiet=True)
def restart_during_stall(world: World, where: str) -> None:
    """systemd's watchdog ends the daemon while its disk hangs, and starts another one when that has exited."""
    with hiccup(world, where, "stall-disk") as server:
        server.hang_disk(server.mounted[-1])
        resumption = threading.Timer(HICCUP, server.resume_disk)
        resumption.start()
        time.sleep(HICCUP / 2)
        stop(world, server, signal.SIGKILL)
        server.start_daemon()
        resumption.join()


@step("hiccup", ("3", "9", "20", "9 db"), quiet=True)
def stall_links(world: World, seconds: str, late: str = "") -> None:
    """The switch restarts. The link of the `late` server returns after the others."""
    def cut_off(servers: list[Server], duration_s: float) -> None:
        for server in world.servers:
            server.faults = {"partition"} if server in servers else set()
        apply_network_faults(world.servers)
        time.sleep(duration_s)

    settle(world, "stall-links")
    begin_incident(world, "stall-links", world.servers)
    cut_off(world.servers, float(seconds))
    if late:
        cut_off([world.choose_server(late)], LATE_LINK_S)
    cut_off([], 0)
    watch_aftermath(world)


@step("hiccup", ("db", "db", "standby", "web"), quiet=True)
def slow_host(world: World, where: str) -> None:
    """All processes of the server run for a fifth of the time, as on an overbooked hypervisor."""
    with hiccup(world, where, "slow-host") as server:
        assert server.daemon
        deadline = now() + SLOW_S
        while now() < deadline:
            pause(server, descendants({server.init, server.daemon.pid}), STOLEN_S)
            time.sleep(RUNNING_S)
