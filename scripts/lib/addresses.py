"""Loopback addresses for tests, so that no two tests that run at the same time share one."""
import ctypes
import errno
import random
import socket
import subprocess

# Every byte has three digits, so the width of an address in a table does not depend on the draw. The product's own
# range, 127.77.0.0/16, is outside.
BYTES = range(100, 255)
ATTEMPTS = 100
CLONE_NEWNET = 0x40000000

_reservations: list[socket.socket] = []


def loopback_net() -> str:
    """The first three bytes of a /24 in 127.0.0.0/8, reserved until this process exits.

    A reservation is an abstract Unix socket. It has the same scope as a loopback address, which is the network
    namespace, and the kernel releases it however the process ends. The draw is random because the processes that a
    killed test left behind may still hold its ports.
    """
    draw = random.SystemRandom()
    for _ in range(ATTEMPTS):
        net = f"127.{draw.choice(BYTES)}.{draw.choice(BYTES)}"
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind("\0kith-test-net-" + net)
        except OSError as error:
            reservation.close()
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        _reservations.append(reservation)
        return net
    raise OSError(f"no free loopback network after {ATTEMPTS} attempts")


def leave_machine_network() -> None:
    """Moves the calling thread, and what it starts, to a network namespace that has only loopback.

    Without the permission it stays. A daemon that it starts then lacks the permission to change the network, too.
    """
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
