#!/usr/bin/python3
"""configure() of scripts/lib/common.sh, with an empty project."""
import pathlib
import subprocess
import tempfile
import unittest

COMMON = pathlib.Path(__file__).resolve().parents[2] / "scripts/lib/common.sh"


class Configure(unittest.TestCase):
    def test_an_interrupted_first_run_is_repeated(self):
        tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (tree / "scripts").mkdir()
        (tree / "meson.build").write_text("project('empty')\n")
        command = ["sh", "-ec", 'CC=cc; . "$1"; configure build', tree / "scripts/build", COMMON]
        subprocess.run(command, check=True)
        (tree / "build/build.ninja").unlink()  # meson writes it after its own state
        subprocess.run(command, check=True)
        self.assertTrue((tree / "build/build.ninja").exists())


if __name__ == "__main__":
    unittest.main()
