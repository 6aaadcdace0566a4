#!/usr/bin/python3
"""Commands reach a container whatever its program does, and `init: true` stops it as Docker's init does."""
import concurrent.futures
import json
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

FILES = {
    "idle": "trap exit TERM; echo >/out/started; while :; do sleep 1; done",
    # When it is stopped, it lets its job finish. The other child never exits.
    "worker": """sleep 1000 &
                 (until [ -e /out/stopping ]; do sleep 1; done) & job=$!
                 trap 'echo >/out/stopping; wait $job; echo $? >/out/job; exit' TERM
                 echo >/out/started; while :; do sleep 1; done""",
    # It leaves the process that supervises this command, which is then a session that outlives the server.
    "kill-server": """read -r _ _ _ server _ </proc/$PPID/stat; kill -KILL $server; echo >/out/killed
                      until [ -e /out/done ]; do sleep 1; done""",
}
CHECKED = {"healthcheck": {"test": "echo >>/out/checks", "interval": "1s"}, "environment": {"WORD": "inherited"}, "user": "1000",
           "pre_stop": [{"command": ["sh", "-c", "echo $$WORD >/out/hook"]}]}


def kith(lab, *words, **options):
    return lab.peers[0].kith(*words, timeout=180, **options)


def deploy(lab, stack, **keys):
    """Returns the directory that the container has at /out."""
    out, path = pathlib.Path(lab.folder, stack), pathlib.Path(lab.folder, "project/compose.yaml")
    path.parent.mkdir(exist_ok=True)
    out.mkdir()
    out.chmod(0o777)
    path.write_text(json.dumps({"services": {"app": {"image": lab.image, "volumes": [f"{out}:/out"], **keys}}}))
    kith(lab, "deploy", "-f", str(path), "-p", stack)
    wait("its start", (out / "started").exists, 60)
    return out


def expect_commands_to_work(lab, stack, out):
    done = kith(lab, "exec", stack + "-app", "--", "sh", "-c", "echo $WORD $(busybox id -u); exit 7", check=False)
    expect("a command's output and status", (done.stdout + done.stderr, done.returncode), ("inherited 1000\n", 7))
    checks = (out / "checks").stat().st_size
    wait("more health checks", lambda: (out / "checks").stat().st_size > checks + 2, 60)
    (out / "done").touch()
    kith(lab, "down", stack)
    wait("the hook", lambda: (out / "hook").exists() and (out / "hook").read_text() == "inherited\n", 60)


def exec_from_a_thread(lab):
    """Checks, exec and hooks keep their server when the program calls execve() from another thread."""
    script = "until [ -e /out/go ]; do echo >/out/started; sleep 1; done; exec /probe exec sh -c 'echo >/out/again; . /idle'"
    out = deploy(lab, "thread", command=["sh", "-c", script], **CHECKED)
    (out / "go").touch()
    wait("the new program", (out / "again").exists, 60)
    expect_in("the server's parent", "PPid:\t1\n",
              kith(lab, "exec", "thread-app", "--", "sh", "-c", "read -r _ _ _ server _ </proc/$PPID/stat; cat /proc/$server/status"))
    expect_commands_to_work(lab, "thread", out)


def killed_server(lab):
    """They also work after the server was killed, while one of its sessions goes on."""
    out = deploy(lab, "killed", command=["sh", "/idle"], **CHECKED)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(kith, lab, "exec", "killed-app", "--", "sh", "/kill-server", check=False)
        try:
            wait("the server's death", (out / "killed").exists, 60)
            expect_commands_to_work(lab, "killed", out)
        finally:
            (out / "done").touch()


def init_signals_only_its_child(lab):
    """A worker finishes its job, and the container exits with the worker."""
    out = deploy(lab, "worker", command=["sh", "/worker"], init=True, stop_grace_period="10m")
    kith(lab, "down", "worker")
    expect("the job's exit status", (out / "job").read_text(), "0\n")


def main():
    images.need()
    with NetworkedCluster(1) as lab:
        layout = os.path.join(lab.folder, "images")
        probe = pathlib.Path(lab.program("test/container-probe")).read_bytes()
        images.write_image(layout, "app", [images.layer({**FILES, "probe": probe})], {"Env": ["PATH=/bin"]})
        lab.image = f"oci:{layout}:app"
        lab.start().wait_alive(60)
        return story(*on(lab, exec_from_a_thread, killed_server, init_signals_only_its_child))


if __name__ == "__main__":
    finish(main)
