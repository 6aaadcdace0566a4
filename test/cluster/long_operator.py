#!/usr/bin/python3
"""The sequences of test/operator/replays that have no known fault, on the release build."""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../operator"))
from run import ROOT, Runner  # noqa: E402
from violations import REPLAYS, known_faults  # noqa: E402
from cluster import Failed, finish, story  # noqa: E402

CLUSTERS = 3  # each mostly waits


def replay_step(runner, path, outcome):
    def replay():
        if not outcome.result():
            raise Failed((runner.output / path.stem / "operator.log").read_text()[-8000:])

    replay.__doc__ = path.read_text().splitlines()[0].lstrip("# ")
    return replay


def main():
    runner = Runner(os.environ.get("KITH_RELEASE", ROOT / "build"), ROOT / "build/operator")
    known = {fault.replay for fault in known_faults()}
    with ThreadPoolExecutor(CLUSTERS) as pool:
        return story(*(replay_step(runner, path, pool.submit(runner.replay, path))
                       for path in sorted(REPLAYS.iterdir()) if path.stem not in known))


if __name__ == "__main__":
    finish(main)
