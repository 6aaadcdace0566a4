#!/usr/bin/python3
"""test/compat/make_state.py NAME: stores a backup of the state of a cluster of $KITH_BUILD, and its keys, as states/NAME.tar.xz.

The secret `password` is `s3cret`. test/cluster/long_state_restore.py restores every sample.
"""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "scripts/lib"), str(ROOT / "test/cluster")]
from hosts import Namespaces  # noqa: E402
from test_setup import Host  # noqa: E402


def main(name: str) -> None:
    with Namespaces(1, net="10.88.65") as spaces:
        host = Host(spaces, 1)
        try:
            host.kith("setup")
            host.kith("secret", "set", "password", text="s3cret")
            host.kith("backup", "/root/state")
            host.run("tar", "-C", "/root", "-caf", f"{ROOT}/test/compat/states/{name}.tar.xz", "state", ".config/kith").check_returncode()
        finally:
            host.end()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
