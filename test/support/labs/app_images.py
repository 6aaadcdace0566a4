#!/usr/bin/python3
"""app_images.py [TAG...]: prints the path of an OCI layout with images of real applications. Needs root.

app_images.sh builds each image once. The layout is cached in ~/.cache/kith, or in the directory $KITH_IMAGES.
$KITH_APP_IMAGES names a layout to use instead, for example one with the official images.
"""
import fcntl
import os
import pathlib
import resource
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
import images  # noqa: E402
from cluster import finish  # noqa: E402
from debian_hosts import cached, run  # noqa: E402

BUILDER = pathlib.Path(__file__).resolve().with_suffix(".sh")
BUILDAH_LIMIT = 32768
TAGS = ("base", "postgres", "python", "redis", "mariadb", "wordpress")


def layout(*tags: str) -> str:
    """The path of a layout with these tags, by default all. Call it outside the test's network namespaces: it may download."""
    if given := os.environ.get("KITH_APP_IMAGES"):
        return os.path.abspath(given)
    images.need("runc", "skopeo", "umoci", "mmdebstrap")
    directory = cached("app-images", BUILDER.read_bytes(), pathlib.Path.mkdir)
    for tag in ("base", *(tags or TAGS)):
        marker = directory / (tag + ".built")
        if not marker.exists():
            with open(directory / "lock", "w", encoding="utf-8") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                if not marker.exists():  # another process may have built it meanwhile
                    run(BUILDER, directory, tag)
                    marker.touch()
    return str(directory / "oci")


def from_dockerfile(dockerfile: pathlib.Path) -> str:
    """Builds a Dockerfile that copies no files, with `base` in place of its Debian image. Returns the image's reference."""
    images.need("buildah")
    base = layout("base")

    def build(new: pathlib.Path) -> None:
        work = new.parent
        buildah = ["unshare", "--mount", f"--wd={work}", "buildah", "--root", f"{work}/store", "--runroot", f"{work}/run"]
        (work / "debian").symlink_to(base)  # buildah needs a path that is also a valid name of an image
        (work / "apt.conf").write_text(run("apt-config", "dump", "Acquire"))
        # Root may not raise these limits everywhere. Debian 13's buildah tries by default, and Debian 12's first lowers its own.
        limits = ["--ulimit={0}={1}:{1}".format(name, min(resource.getrlimit(kind)[1], BUILDAH_LIMIT))
                  for name, kind in (("nofile", resource.RLIMIT_NOFILE), ("nproc", resource.RLIMIT_NPROC))]
        run(*buildah, "build", *limits, "--isolation", "chroot", "--volume", f"{work}/apt.conf:/etc/apt/apt.conf.d/99builder",
            "--from", "oci:debian:base", "--tag", "built", dockerfile.parent)
        run(*buildah, "push", "built", f"oci:{new}:latest")

    return "oci:%s:latest" % cached("image-" + dockerfile.parent.name, (base, dockerfile.read_bytes()), build)


if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(TAGS):
        sys.exit("%s\nTags: %s" % (__doc__, " ".join(TAGS)))
    finish(lambda: print(layout(*sys.argv[1:])))
