#!/usr/bin/python3
"""The packages in $KITH_PACKAGES, by default build/packages, have hardened programs and one version."""
import os
import pathlib
import re
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import testplan  # noqa: E402
from cluster import expect, expect_in, finish, on, story  # noqa: E402
from debian_hosts import built_packages, run  # noqa: E402

PROGRAMS = ["kithd", "kith", "kith-run", "kith-dns", "kith-init", "kith-image", "kith-backup", "kith-profile", "kith-bus", "kith-earn"]
# Patterns in the output of readelf.
LINKER = {"PIE": r"Type: +DYN", "RELRO": "GNU_RELRO", "immediate binding": "BIND_NOW", "non-executable stack": r"GNU_STACK.* RW +0x"}
COMPILER = {"stack protector": "__stack_chk_fail", "fortified functions": r"__\w+_chk@"}


def missing_protections(path):
    """A stripped static program has no symbols. It is compiled with the same flags as the others."""
    text = run("readelf", "--wide", "--file-header", "--segments", "--dynamic", "--dyn-syms", path, env={**os.environ, "LC_ALL": "C"})
    wanted = LINKER | COMPILER if "(NEEDED)" in text else LINKER
    return [name for name, pattern in wanted.items() if not re.search(pattern, text)]


def binaries(tree):
    return {path.name: path for path in tree.rglob("*") if path.is_file() and path.read_bytes().startswith(b"\x7fELF")}


def all_are_hardened(tree):
    """Every program and shared library is hardened."""
    found = binaries(tree)
    for name in [*PROGRAMS, "libkith.so"]:
        expect_in("the binaries", name, list(found))
    expect("missing protections", {name: missing for name, path in found.items() if (missing := missing_protections(path))}, {})


def a_plain_program_is_noticed():
    """The control: a program without these flags fails every check."""
    with tempfile.TemporaryDirectory() as directory:
        run("gcc", "-xc", "-", "-no-pie", "-Wl,-z,norelro,-z,lazy,-z,execstack", input="int main(void) { return 0; }", cwd=directory)
        expect("missing protections", missing_protections(directory + "/a.out"), [*LINKER, *COMPILER])


def versions_agree(tree):
    """The programs print the version of their packages."""
    found = binaries(tree)
    packaged = {run("dpkg-deb", "--field", path, "Version").strip() for path in built_packages().values()}
    for name in set(PROGRAMS) - {"kith-init"}:
        expect("the version of " + name, {run(found[name], "--version").split()[1]}, packaged)


def the_manual_is_included(tree):
    for name in ("index.html", "search.html", "sections.js"):
        expect(name, (tree / "usr/share/doc/kith/html" / name).is_file(), True)


def debian_13_tests_use_every_dependency():
    """The selection in test/debian13.txt names each package that Kith depends on or recommends."""
    fields = ",".join(run("dpkg-deb", "--show", "--showformat=${Depends},${Recommends}", path) for path in built_packages().values())
    needed = {entry.split()[0] for entry in fields.split(",") if entry} - set(built_packages())
    needed -= {"dbus", "netavark"}  # the soak `machines` and stacks/long_server_builds.py start Debian 13 hosts of their own
    expect("packages without a test", needed - {name for row in testplan.rows("test/debian13.txt") for name in row[1:]}, set())


def main():
    with tempfile.TemporaryDirectory() as tree:
        for path in built_packages().values():
            run("dpkg-deb", "--extract", path, tree)
        return story(a_plain_program_is_noticed, debian_13_tests_use_every_dependency,
                     *on(pathlib.Path(tree), all_are_hardened, versions_agree, the_manual_is_included), independent=True)


if __name__ == "__main__":
    finish(main)
