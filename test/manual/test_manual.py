#!/usr/bin/python3
"""Runs the commands of README.md, getting started and the guides on Debian hosts, and compares the output that they show.

    test_manual.py PACKAGES [PAGE...]

PACKAGES is the directory that scripts/package has written. PAGE is a part of a page's path. Each page gets new hosts.
KITH_VERBOSE=1 prints every command with its output."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import finish, story  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from lab import ManualLab  # noqa: E402
from page import SCENARIOS, Page  # noqa: E402

import deploy_pages  # noqa: E402, F401
import integrate_pages  # noqa: E402, F401
import multi_cluster_pages  # noqa: E402, F401
import operate_pages  # noqa: E402, F401
import recovery_pages  # noqa: E402, F401
import secure_pages  # noqa: E402, F401
import starting_pages  # noqa: E402, F401


def step_of(packages, path):
    function, servers, setup = SCENARIOS[path]

    def step():
        with ManualLab(packages, servers) as lab:
            if setup:
                lab.install()
                lab.me.do("kith setup root@a root@b root@c")
            page = Page(lab, path)
            function(page, lab)
            page.until(None)
            print("%s: %d commands ran, %d are left to other tests" % (path, page.count, len(page.delegated)))

    step.__name__ = path
    return step


def main():
    if len(sys.argv) < 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(__doc__)
    paths = [path for path in sorted(SCENARIOS) if any(part in path for part in sys.argv[2:] or [""])]
    if not paths:
        sys.exit("no page matches")
    isolate_mounts()
    return story(*(step_of(os.path.abspath(sys.argv[1]), path) for path in paths))


if __name__ == "__main__":
    finish(main)
