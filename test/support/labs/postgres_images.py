#!/usr/bin/python3
"""postgres_images.py VERSION...: prints the references of images that are shaped like Docker's official `postgres`. Needs root.

Version 15 is Debian's, and has its data in the volume /var/lib/postgresql/data. Version 18 is conda-forge's, and has them
in 18/docker of the volume /var/lib/postgresql. Their users `postgres` have different ids, as in the official variants.
Both add one layer to an image of app_images.py, and are cached beside it.
"""
import os
import pathlib
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
import app_images  # noqa: E402
from cluster import Skipped, finish  # noqa: E402
from debian_hosts import cached, run  # noqa: E402

ENTRYPOINT = pathlib.Path(__file__).resolve().with_name("postgres_entrypoint.sh")
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PREFIX = "/usr/lib/postgresql/18"
POSTGRES_ID = 999
# conda-forge's clients look for the socket in /tmp.
SETTINGS = "listen_addresses = '*'\njit = off\nunix_socket_directories = '/var/run/postgresql, /tmp'\n"


def add_version_15(root: pathlib.Path) -> list[str]:
    """The image `postgres` of app_images.py has the programs. Returns options of `umoci config`."""
    return ["--config.env=PG_VERSION=15"]


def add_version_18(root: pathlib.Path) -> list[str]:
    if not shutil.which("micromamba"):
        raise Skipped("no micromamba here, which installs PostgreSQL 18 from conda-forge")
    prefix = root / PREFIX[1:]
    run("micromamba", "create", "--yes", "--always-copy", "--prefix", prefix, "--relocate-prefix", PREFIX,
        "--override-channels", "--channel", "conda-forge", "postgresql=18")
    version = run(prefix / "bin/postgres", "--version").split()[-1]
    for unused in ("conda-meta", "include", "man", "share/doc", "share/man", "share/terminfo", "lib/bitcode"):
        shutil.rmtree(prefix / unused, ignore_errors=True)
    with open(prefix / "share/postgresql.conf.sample", "a", encoding="utf-8") as sample:
        sample.write(SETTINGS)
    for name in ("etc", "docker-entrypoint-initdb.d"):
        (root / name).mkdir()
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\npostgres:x:{POSTGRES_ID}:{POSTGRES_ID}::/var/lib/postgresql:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\npostgres:x:{POSTGRES_ID}:\n")
    for name, mode in (("var/lib/postgresql", 0o1777), ("run/postgresql", 0o3777)):
        (root / name).mkdir(parents=True)
        os.chown(root / name, POSTGRES_ID, POSTGRES_ID)
        os.chmod(root / name, mode)
    variables = (f"PATH={PATH}:{PREFIX}/bin", "LANG=C.UTF-8", "PGDATA=/var/lib/postgresql/18/docker", f"PG_VERSION={version}")
    return [*(f"--config.env={variable}" for variable in variables), "--config.volume=/var/lib/postgresql",
            "--config.exposedports=5432/tcp", "--config.stopsignal=SIGINT", "--config.entrypoint=docker-entrypoint.sh",
            "--config.cmd=postgres"]


VERSIONS = {15: ("postgres", add_version_15), 18: ("base", add_version_18)}


def reference(version: int) -> str:
    """Returns oci:PATH:TAG. Call it outside the test's network namespaces: it may download."""
    parent, add_version = VERSIONS[version]
    layout = app_images.layout(parent)

    def build(new: pathlib.Path) -> None:
        root, layer, image = new.with_name("root"), new.with_name("layer.tar"), f"{new}:{version}"
        (root / "usr/local/bin").mkdir(parents=True)
        shutil.copy(ENTRYPOINT, root / "usr/local/bin/docker-entrypoint.sh")
        options = add_version(root)
        run("tar", "--create", "--numeric-owner", "--file", layer, "--directory", root, *sorted(os.listdir(root)))
        run("skopeo", "copy", f"oci:{layout}:{parent}", f"oci:{image}")
        run("umoci", "raw", "add-layer", "--image", image, layer)
        run("umoci", "config", "--image", image, f"--config.env=PG_MAJOR={version}", *options)

    recipe = (layout, ENTRYPOINT.read_bytes(), pathlib.Path(__file__).read_bytes())
    return "oci:%s:%d" % (cached("postgres-%d" % version, recipe, build), version)


if __name__ == "__main__":
    if not sys.argv[1:] or not set(sys.argv[1:]) <= set(map(str, VERSIONS)):
        sys.exit(__doc__)
    finish(lambda: print("\n".join(reference(int(version)) for version in sys.argv[1:])))
