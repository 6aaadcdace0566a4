#!/usr/bin/python3
"""test_messages.py with the nats-server that the manual asks for. By default that test uses the one of Debian 12."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import ROOT, Skipped, finish  # noqa: E402


def main():
    server = os.path.join(ROOT, "build/nats-server-newer/nats-server")
    if not os.path.exists(server):
        done = subprocess.run([os.path.join(ROOT, "deploy/debian/get-nats-server"), os.path.dirname(server)], capture_output=True,
                              text=True, timeout=600, check=False)
        if "apt cannot" in done.stderr or "no mirror" in done.stderr:
            raise Skipped("the packages of Debian 14 are not reachable: " + done.stderr.strip().splitlines()[-1])
        if done.returncode:
            sys.exit(done.stderr)
    return subprocess.run([os.path.join(ROOT, "test/cluster/add_ons/test_messages.py")], env={**os.environ, "KITH_NATS": server},
                          check=False).returncode


if __name__ == "__main__":
    finish(main)
