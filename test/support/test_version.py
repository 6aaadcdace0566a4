#!/usr/bin/python3
"""scripts/version, in a small repository of its own."""
import ctypes
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Version(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.shell("git init && mkdir -p scripts/lib test/compat && touch test/compat/released")
        for path in ("scripts/version", "scripts/lib/common.sh"):
            shutil.copy(ROOT / path, self.tree / path)
        self.released = self.release("0.3.0")
        self.shell("echo $(git rev-parse --short HEAD) 0.3.0 >test/compat/released")

    def shell(self, script):
        return subprocess.run(script, shell=True, cwd=self.tree, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True,
                              check=True).stdout.strip()

    def commit(self):
        return self.shell("git add . && git -c user.name=test -c user.email=test@example.com commit -qm . --allow-empty && scripts/version")

    def release(self, version):
        (self.tree / "meson.build").write_text("    version: '%s',\n" % version)
        return self.commit()

    def test_commits_are_named_and_ordered_between_releases(self):
        versions = [self.released] + [self.commit() for _ in range(10)]
        self.assertEqual(versions[-1], "0.3.0+10.g" + self.shell("git rev-parse HEAD")[:8])
        versions.append(self.release("0.3.1"))
        self.assertEqual((versions[0], versions[-1]), ("0.3.0", "0.3.1"))
        for pair in zip(versions, versions[1:]):
            self.shell("dpkg --compare-versions %s lt %s" % pair)
            self.assertLess(ctypes.CDLL(None).strverscmp(*map(str.encode, pair)), 0)  # the order of `kith setup`

    def test_a_shallow_clone_names_its_commit(self):
        wanted = self.commit().replace("+1.", "+0.")
        self.assertEqual(self.shell('git clone -q --depth 1 "file://$PWD" shallow && shallow/scripts/version'), wanted)

    def test_an_archive_ignores_the_repository_around_it(self):
        self.commit()
        self.assertEqual(self.shell("git archive --prefix=archive/ HEAD | tar -x && archive/scripts/version"), "0.3.0+0.unknown")


if __name__ == "__main__":
    unittest.main()
