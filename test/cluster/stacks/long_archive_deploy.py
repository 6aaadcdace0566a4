#!/usr/bin/python3
"""`kith deploy --archive -`: its builds, its limits, and what it leaves on the host."""
import fcntl
import io
import os
import pathlib
import subprocess
import sys
import tarfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../support/labs", "../../../scripts/lib")]
import images  # noqa: E402
from cluster import ROOT, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

COMPOSE = """services:
  web:
    build: {context: ., args: [TOKEN]}
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    env_file: web.env
    environment: {WORD: "${WORD:-unset}", COLOUR: $COLOUR, OF_HOST: "${OF_HOST:-default}"}
    volumes: [./data:/data, ./app.conf:/app.conf:ro]
"""
DOCKERFILE = "FROM scratch\nADD base.tar /\nARG TOKEN\nRUN echo $TOKEN >/token\nCOPY src /src\n"
TOKEN = "token-of-%d" % os.getpid()
COMMIT = "0123456789" * 4


def member(name, kind=tarfile.REGTYPE, link=""):
    info = tarfile.TarInfo(name)
    info.type, info.linkname = kind, link
    return info


def archive(changes=None, members=()):
    files = {"compose.yaml": COMPOSE, "Dockerfile": DOCKERFILE, "base.tar": images.layer({}), "web.env": "MODE=fast",
             ".env": "COLOUR=red\nTOKEN=" + TOKEN, "data/rows": "seed\n", "app.conf": "conf\n", "src/kept": "", "src/ignored": "",
             ".dockerignore": "src/ignored", **(changes or {})}
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in files.items():
            data, info = content.encode() if isinstance(content, str) else content, member(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
        for info in members:
            tar.addfile(info)
    return out.getvalue()


def builds(cluster):
    return pathlib.Path(cluster.folder, "builds")


def start(cluster, *flags):
    return subprocess.Popen([cluster.program("kith"), "-a", cluster.peers[0].socket, "deploy", "--archive", "-", "--origin",
                             "example.com/me/shop", "-e", "WORD=it's", "--build-memory", "1GiB", *flags],
                            env={**os.environ, "KITH_DIR": cluster.operator, "KITH_BUILD_DIR": str(builds(cluster)), "OF_HOST": "leaked"},
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def deploy(cluster, data, *flags, status=0):
    with start(cluster, *flags) as process:
        try:
            output = process.communicate(data, timeout=300)[0].decode()
        finally:
            process.kill()
    expect("the status after " + output, process.returncode, status)
    return output


def leftovers(cluster):
    return list(builds(cluster).glob("build-*"))


def pids(cluster):
    return [instance["pid"] for instance in cluster.instances("shop-web")]


def processes(pattern):
    return subprocess.run(["pgrep", "-af", pattern], capture_output=True, text=True, check=False).stdout


def a_project_is_built(cluster):
    """The stack gets the archive's files and variables, and none of the host's."""
    expect_in("the output", "not set: OF_HOST.", deploy(cluster, archive(), "--commit", COMMIT, "--by", "ada"))
    seen = cluster.execute("shop-web", "sh", "-c", "echo $WORD $COLOUR $MODE $OF_HOST; cat /token /data/rows /app.conf; ls /src")
    expect("the container", seen.split(), ["it's", "red", "fast", "default", TOKEN, "seed", "conf", "kept"])
    for part in (COMMIT, "ada"):
        expect_in("the release", part, str(cluster.peers[0].ask("releases", "shop")))
    expect("leftovers", leftovers(cluster), [])


def a_second_deploy_keeps_the_data(cluster):
    """A second deploy restarts nothing, and changes a seeded volume only with --sync. Another origin is refused."""
    before, changed = pids(cluster), archive({"data/more": "more\n"})
    cluster.execute("shop-web", "sh", "-c", "echo written >>/data/rows")
    expect_in("the output", "changes in /example.com/me/shop/data are NOT deployed", deploy(cluster, changed))
    expect("the processes", pids(cluster), before)
    deploy(cluster, changed, "--sync", "data", "--no-build")
    expect("the data", cluster.execute("shop-web", "cat", "/data/rows", "/data/more").split(), ["seed", "written", "more"])
    expect_in("the output", "--adopt", deploy(cluster, changed, "--origin", "example.com/you/shop", "--no-build", status=1))


def bad_archives_are_refused(cluster):
    """Each refusal names its reason, writes nothing outside, and leaves the service running."""
    before, outside = pids(cluster), pathlib.Path(cluster.folder, "outside")
    outside.mkdir()
    with open(os.path.join(cluster.folder, "sparse"), "wb") as sparse:
        sparse.truncate(64 << 20)
    cases = [("'..'", archive(members=[member("../" * 6 + "outside/file")])),
             ("the link ./up leaves it", archive(members=[member("up", tarfile.SYMTYPE, "src/../..")])),
             ("the link ./out leaves it", archive(members=[member("out", tarfile.SYMTYPE, str(outside))])),
             ("is refused", archive(members=[member("out", tarfile.SYMTYPE, str(outside)), member("out/file")])),
             ("is refused", archive(members=[member("hard", tarfile.LNKTYPE, sparse.name)])),
             ("./pipe is not a file", archive(members=[member("pipe", tarfile.FIFOTYPE)])),
             ("exceed 8 MiB", archive({"large": b"x" * (9 << 20)})),
             ("exceed 8 MiB", subprocess.check_output(["tar", "-cSf-", "-C", cluster.folder, "sparse"])),
             ("exceed 8 MiB", archive({"large": b"x" * (9 << 20)})[:-(8 << 20)]),
             ("not a complete", archive()[:1024]),
             ("me/data is outside the archive", archive({"compose.yaml": COMPOSE.replace("./data", "../data")})),
             ("uses ~", archive({"compose.yaml": COMPOSE.replace("./data", "~/data")})),
             ("sparse is outside the archive", archive({"compose.yaml": COMPOSE.replace("web.env", sparse.name)}))]
    for reason, data in cases:
        expect_in("the refusal", reason, deploy(cluster, data, "--size", "8MiB", status=1))
    expect("what has changed", (list(outside.iterdir()), leftovers(cluster), pids(cluster)), ([], [], before))


def only_root_may_build(cluster):
    """Another user is refused."""
    with open(cluster.program("kith"), "rb") as program:  # its directory may be private
        done = subprocess.run(["/proc/self/fd/%d" % program.fileno(), "-a", cluster.peers[0].socket, "deploy", "--archive", "-", "-p", "a"],
                              pass_fds=[program.fileno()], user=65534, env={"ASAN_OPTIONS": "detect_leaks=0"}, input="", text=True,
                              capture_output=True, timeout=60, check=False)
    expect_in("the refusal", "for administrators", done.stderr)


def memory_is_limited(cluster):
    """A build that needs too much memory is stopped, and the service is not."""
    before, greedy = pids(cluster), archive({"Dockerfile": DOCKERFILE + "RUN busybox dd if=/dev/zero of=/dev/null bs=400M count=1"})
    expect_in("the output", "out of memory at its limit of 200 MiB", deploy(cluster, greedy, "--build-memory", "200MiB", status=1))
    expect("what has changed", (leftovers(cluster), pids(cluster)), ([], before))


def an_abandoned_build_ends(cluster):
    """A build holds its stack's lock. It ends when its output is closed, as by sshd, and when kith is killed."""
    sleep = "sleep 600.%d" % os.getpid()
    for is_killed in (False, True):
        with start(cluster) as process:
            try:
                process.stdin.write(archive({"Dockerfile": DOCKERFILE + "RUN cp /token /half-built; " + sleep + "; true"}))
                process.stdin.close()
                wait("the build", lambda: list(builds(cluster).glob("cache/overlay/*/diff/half-built")) and processes(sleep), 240)
                expect("processes that show a build argument", processes(TOKEN), "")
                refusal = deploy(cluster, archive(), status=1)
                expect_in("the output", "another deploy of the stack shop", refusal)
                expect_in("the remedy", "`kill %d`" % process.pid, refusal)
                if not is_killed:
                    process.stdout.close()
                    expect("the status", process.wait(120), 1)
                    expect("leftovers", leftovers(cluster) + list(builds(cluster).rglob("half-built")), [])
            finally:
                process.kill()
        wait("the build to end", lambda: not processes(sleep), 60)
    output = wait("the lock to be free", lambda: deploy(cluster, archive()), 60)
    expect_not_in("the output", "emptied", output)
    expect("leftovers", leftovers(cluster) + list(builds(cluster).rglob("half-built")), [])


def a_slow_exit_leaves_nothing(cluster):
    """A killed deploy holds the lock of its directory until after the next one has begun."""
    abandoned = builds(cluster) / "build-killed"
    abandoned.mkdir()
    lock = os.open(abandoned, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    with start(cluster) as process:
        try:
            wait("the directories of both", lambda: len(leftovers(cluster)) == 2, 60)
            os.close(lock)
            output = process.communicate(archive(), timeout=300)[0].decode()
        finally:
            process.kill()
    expect("the status after " + output, process.returncode, 0)
    expect("leftovers", leftovers(cluster), [])


def the_script_sends_the_same_project(cluster):
    """kith-ssh deploys those files from a directory. long_ssh_client.py tests it with a real ssh."""
    project, ssh = pathlib.Path(cluster.folder, "shop"), pathlib.Path(cluster.folder, "bin/ssh")
    project.mkdir()
    subprocess.run(["tar", "-xf-"], input=archive(), cwd=project, check=True)
    ssh.parent.mkdir()
    ssh.write_text('#!/bin/sh\n[ "$1" = -S ] || exit 0\nshift $(($# - 1))\nKITH_ADDR=$SOCKET exec env -u WORD sh -c "$1"\n')
    ssh.chmod(0o755)
    (ssh.parent / "kith").symlink_to(os.path.abspath(cluster.program("kith")))
    env = {**os.environ, "PATH": "%s:%s" % (ssh.parent, os.environ["PATH"]), "KITH_ADDR": "ssh://stand-in", "WORD": "a 'b' $c",
           "SOCKET": cluster.peers[0].socket, "KITH_DIR": cluster.operator, "KITH_BUILD_DIR": str(builds(cluster))}
    done = subprocess.run([os.path.join(ROOT, "deploy/kith-ssh"), "deploy", "--origin", "example.com/me/shop", "--build-memory", "1GiB"],
                          cwd=project, env=env, capture_output=True, text=True, timeout=300, check=False)
    expect("the status after " + done.stderr, done.returncode, 0)
    wait("the new container", lambda: cluster.execute("shop-web", "sh", "-c", 'echo "$WORD"; cat /data/rows; ls /src').splitlines() ==
         [env["WORD"], "seed", "written", "kept"], 60)


def the_cache_is_bounded(cluster):
    """A cache that is over its limit is emptied."""
    expect_in("the output", "exceeds --build-cache", deploy(cluster, archive(), "--build-cache", "1MiB"))
    expect("the files", os.listdir(builds(cluster)), ["locks"])


def main():
    images.need("buildah")
    with NetworkedCluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_project_is_built, a_second_deploy_keeps_the_data, bad_archives_are_refused, only_root_may_build,
                         memory_is_limited, an_abandoned_build_ends, a_slow_exit_leaves_nothing, the_script_sends_the_same_project,
                         the_cache_is_bounded))


if __name__ == "__main__":
    finish(main)
