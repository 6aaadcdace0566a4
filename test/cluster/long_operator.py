#!/usr/bin/python3
"""long_operator.py NAME: one sequence of test/operator/replays, on the release build. scripts/test has a test for each."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../operator"))
from run import ROOT, Runner  # noqa: E402
from violations import REPLAYS  # noqa: E402
from cluster import Failed, finish, story  # noqa: E402


def main(path):
    def replay():
        if not runner.replay(path):
            raise Failed((runner.output / path.stem / "operator.log").read_text()[-8000:])

    runner = Runner(os.environ.get("KITH_RELEASE", ROOT / "build"), ROOT / "build/operator")
    replay.__doc__ = path.read_text().splitlines()[0].lstrip("# ")
    return story(replay)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    finish(lambda: main(REPLAYS / f"{sys.argv[1]}.steps"))
