#!/usr/bin/python3
"""scripts/release in a small repository, with a throwaway key and stand-ins for soaks and packages. apt judges the result."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/lib"))
from cluster import Skipped  # noqa: E402
from fetch import from_conda  # noqa: E402

KEY = "release@example.invalid"
RESULTS = "test/soak-results.tsv"
SOAKS = re.findall(r"^    ([\w-]+)\)", (ROOT / "scripts/soak").read_text(), re.M)
STAND_INS = {
    "setup": "true",
    "build": "true",
    "test": 'echo "$1" >>build/soaks; eval "${SOAK-}"',  # which the soaks `long` and `slow` run
    "package": r"""mkdir -p build/deb/DEBIAN "$3"
        printf 'Package: kith\nVersion: 9.0.0\nArchitecture: %s\nMaintainer: test\nDescription: test\n' "$2" >build/deb/DEBIAN/control
        dpkg-deb -Zzstd --build build/deb "$3" """,
}


class Release(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.shell("git init && mkdir -p scripts/lib test/compat docs build && mkdir -m 700 build/gpg && touch test/compat/released")
        (self.tree / RESULTS).touch()
        for path in ("scripts/release", "scripts/version", "scripts/soak", "scripts/lib/common.sh", "scripts/lib/evidence.py",
                     "scripts/lib/journal.py", "scripts/lib/layers.py", "scripts/lib/skips.py", "test/allowed-skips.txt", ".gitignore"):
            shutil.copy(ROOT / path, self.tree / path)
        for name, script in STAND_INS.items():
            (self.tree / "scripts" / name).write_text(f"#!/bin/sh -e\n{script}\n")
        self.commit("""chmod +x scripts/* && echo "    version: '9.0.0'," >meson.build && echo '## 9.0.0' >docs/releases.md""")
        self.record_passes()
        self.addCleanup(self.shell, "gpgconf --kill gpg-agent")
        self.shell(f"gpg --batch --passphrase '' --quick-generate-key {KEY} ed25519 sign")

    def shell(self, script, fails=False):
        env = {"PATH": os.environ["PATH"], "GNUPGHOME": f"{self.tree}/build/gpg", "APT_CONFIG": f"{self.tree}/build/apt.conf"}
        done = subprocess.run(["sh", "-ec", script], cwd=self.tree, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        self.assertEqual(done.returncode != 0, fails, done.stdout)
        return done.stdout

    def commit(self, script):
        self.shell(script + " && git add . && git -c user.name=test -c user.email=test@example.com commit -qm .")

    def record_passes(self):
        self.commit(f"for soak in {' '.join(SOAKS)}; do echo $soak passed $(git rev-parse HEAD) 2027-01-01 1; done >{RESULTS}")

    def download(self, arch, fails=False):
        """Follows the manual on a new apt root, and downloads the package instead of installing it."""
        apt = self.tree / "build/apt"
        (self.tree / "build/apt.conf").write_text(
            f'Dir "{apt}"; Dir::State::status "/dev/null"; APT::Architecture "{arch}"; APT::Sandbox::User "root";\n')
        page = (ROOT / "docs/guides/operate/installation.md").read_text()
        block = next(part for part in page.split("\n\n") if "sudo curl" in part)
        block = block.replace("sudo ", "").replace("/etc/", f"{apt}/etc/").replace("apt install", "apt download")
        return self.shell(f"""rm -rf {apt}; mkdir {apt}; cd {apt}; REPOSITORY=file://{self.tree}/build/kith-9.0.0
            mkdir -p etc/apt/keyrings etc/apt/sources.list.d etc/apt/preferences.d etc/apt/apt.conf.d var/lib/apt var/cache/apt
            {block}""", fails)

    def expect_refusal(self, reason, prefix="", key=KEY):
        self.assertIn(reason, self.shell(f"{prefix} scripts/release --key {key}", fails=True))
        self.assertEqual(list(self.tree.glob("build/kith-*")), [])

    def test_apt_accepts_the_repository_until_it_is_modified(self):
        self.shell(f"scripts/release --key {KEY}")
        self.shell("cd build/kith-9.0.0; gpg --verify SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS")
        for arch in "amd64", "arm64":
            self.assertNotIn("\nW: ", self.download(arch))
            self.assertEqual(self.shell("dpkg-deb -f build/apt/kith_*.deb Architecture").strip(), arch)
        self.shell("sed -i s/debian-binary/debian-binarz/ build/kith-9.0.0/pool/*")
        self.assertIn("Hash Sum mismatch", self.download("amd64", fails=True))
        self.shell("sed -i s/Kith/Kiss/ build/kith-9.0.0/dists/stable/InRelease")
        self.assertIn("BADSIG", self.download("amd64", fails=True))

    def test_mistakes_are_refused(self):
        self.expect_refusal("cannot sign", key="other@example.invalid")
        self.expect_refusal("uncommitted changes", "touch new.c;")
        self.commit("echo '## Unreleased' >docs/releases.md")
        self.expect_refusal("no section for 9.0.0")
        self.commit("echo $(git rev-parse HEAD) 9.0.0 >test/compat/released")
        self.expect_refusal("released already")

    def test_every_soak_needs_a_result(self):
        self.commit(f": >{RESULTS}")
        self.assertCountEqual(self.shell("scripts/soak --status").splitlines(), [soak + " has never run" for soak in SOAKS])
        self.expect_refusal("upgrade has never run", key=KEY + " --skip-soaks")

    def test_the_latest_run_must_have_passed(self):
        self.commit("! SOAK=false scripts/soak slow long")
        self.expect_refusal("long has failed")
        self.commit("SOAK='echo skipped: no btrfs' scripts/soak slow")
        self.expect_refusal("slow has skipped steps")
        self.commit("rm build/soaks && scripts/soak --missing")
        self.assertEqual(self.shell("cat build/soaks").split(), ["quick", "slow"])
        self.shell(f"scripts/release --key {KEY} && cmp {RESULTS} build/kith-9.0.0/soak-results.tsv")

    def test_only_a_whole_run_of_a_commit_ends_a_failure(self):
        self.commit("! KITH_MINUTES=1 SOAK=false scripts/soak slow")
        for prefix in ("KITH_MINUTES=1", "SOAK='touch new.c'", "SOAK='rm new.c'"):
            self.assertIn("not recorded", self.shell(prefix + " scripts/soak slow"))
        self.expect_refusal("slow has failed")

    def test_a_resumed_run_names_its_first_commit(self):
        first = self.shell("git rev-parse HEAD").strip()
        begin = f"! SOAK='echo unit/a passed {first} 600 >$KITH_JOURNAL; false' scripts/soak slow"
        self.commit(begin)
        self.commit("SOAK='test -s $KITH_JOURNAL' scripts/soak --resume slow")
        self.assertRegex((self.tree / RESULTS).read_text(), rf"\nslow\tpassed\t{first}\t\S+\t10\.\d\n")
        self.assertFalse((self.tree / "build/soak-slow.journal").exists())
        self.commit(begin)
        self.commit("SOAK='test ! -e $KITH_JOURNAL' scripts/soak slow")
        self.shell("echo unit/a passed 0123456789ab 1 >build/soak-slow.journal")
        self.assertIn("not in the history", self.shell("scripts/soak --resume slow", fails=True))

    def test_a_resumed_run_skips_the_seeds_that_have_passed(self):
        program = self.tree / "build/test/test-peer-ballot"
        program.parent.mkdir()
        program.write_text('#!/bin/sh -e\n[ "$KITH_SEED" != "${BAD-}" ]\nseq $KITH_SEED $((KITH_SEED + KITH_SEEDS - 1)) >>build/seeds\n')
        program.chmod(0o755)
        self.shell("BAD=1001 scripts/soak ballot", fails=True)
        self.assertIn("earlier on this commit", self.shell("scripts/soak --resume ballot", fails=True))
        self.commit("awk '$1 <= 1000' build/seeds >build/passed && mv build/passed build/seeds")
        self.assertIn("soak ballot: passed; recorded", self.shell("scripts/soak --resume ballot"))
        self.assertEqual(sorted(map(int, (self.tree / "build/seeds").read_text().split())), list(range(1, 10001)))

    def test_results_of_other_releases_and_branches_do_not_count(self):
        self.commit("echo $(git rev-parse HEAD~) 8.0.0 >test/compat/released")
        self.expect_refusal("has not run since the previous release")
        self.commit("git switch -qc other && touch new.c")
        self.record_passes()
        self.assertEqual(self.shell("scripts/soak --status"), "")
        self.commit(f"git switch -q - && git checkout other {RESULTS}")
        self.expect_refusal("not in the history")


class Workflow(unittest.TestCase):
    def test_it_passes_actionlint(self):
        try:
            subprocess.run([from_conda("actionlint", "1.7"), ROOT / ".github/workflows/ci.yml"], check=True)
        except Skipped as e:
            self.skipTest(str(e))


if __name__ == "__main__":
    unittest.main()
