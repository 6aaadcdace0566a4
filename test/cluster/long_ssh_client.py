#!/usr/bin/python3
"""deploy/kith-ssh against bare Debian hosts, from clients that have only a shell, the POSIX basics, tar and ssh.

The package is in $KITH_PACKAGES, by default build/packages."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../support/labs", "../../scripts/lib")]
import images  # noqa: E402
from cluster import ROOT, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from debian_hosts import DebianHosts, built_packages, run  # noqa: E402

BASICS = "awk cat chmod cp find grep id mkdir mkfifo od rm sed sort tail tr wc xargs".split()
CLIENTS = {"dash": {"sh": "dash", "bsdtar": "bsdtar", **{name: name for name in BASICS}},
           "busybox": dict.fromkeys(["sh", "tar", *BASICS], "busybox")}
COMPOSE = """services:
  web:
    build: .
    command: [sh, -c, "cat /src/version; exec sleep 9999"]
    stop_signal: SIGKILL
    env_file: web.env
    environment: ["WORD=${WORD:-unset}", BARE, COLOUR=$COLOUR, "EMPTY=${EMPTY-unset}"]
    volumes: [./data:/data, ../common.conf:/common.conf:ro]
"""
DOCKERFILE = "FROM scratch\nADD base.tar /\nCOPY src /src\nRUN true\n"
FILES = {"compose.yaml": COMPOSE, "Dockerfile": DOCKERFILE, "web.env": "NESTED=${INNER}", ".env": "COLOUR=red\nWORD=overridden",
         "data/rows": "seed\n", "../common.conf": "common\n", "src/version": "version one\n", "src/._version": "", "src/.DS_Store": "",
         "src/it's a \\name": "", ".dockerignore": "**/.venv\ndata\n.*\nDockerfile\n", "src/.venv/lib": "",
         **{"data/many/grüße-%0200d" % n: "" for n in range(1000)}}  # too many for one command line of xargs
VARIABLES = {"WORD": "it's \"$(a)\" \\n grüß\n\n", "BARE": "bare-%d" % os.getpid(), "INNER": "inner", "EMPTY": "", "UNUSED": "private"}
# With cgroup v1 on this machine, the hosts have no memory controller. long_archive_deploy.py tests the limit.
DEPLOY = ["deploy", "--build-memory", "0"]


def prepare(lab):
    lab.project = lab.directory / "my projects/shop"
    for client, programs in CLIENTS.items():
        (lab.directory / client).mkdir()
        for name, program in {**programs, "ssh": lab.directory / "bin/ssh"}.items():
            (lab.directory / client / name).symlink_to(shutil.which(program))
    for name, text in FILES.items():
        (lab.project / name).parent.mkdir(parents=True, exist_ok=True)
        (lab.project / name).write_text(text, encoding="utf-8")
    (lab.project / "base.tar").write_bytes(images.layer({}))
    (lab.project / "src/.venv/python").symlink_to("/usr/bin/python3")  # refused if it is sent
    lab.commit = run("sh", "-ec", "git init -q; git -c user.name=a -c user.email=a@example.com commit -qm a --allow-empty; "
                     "git rev-parse HEAD", cwd=lab.project, env={"PATH": os.environ["PATH"]}).strip()
    lab.environment.update(VARIABLES, USER="ada", SUDO_USER="", KITH_SHARE="..")


def start(lab, client, *words, **variables):
    argv = ["env", "PATH=%s" % (lab.directory / client), "sh", os.path.join(ROOT, "deploy/kith-ssh"), *words]
    return subprocess.Popen(lab.network.command(lab.laptop, argv), cwd=lab.project, env={**lab.environment, **variables}, encoding="utf-8",
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)


def script(lab, client, *words, status=0, text="", **variables):
    with start(lab, client, *words, **variables) as process:
        try:
            output = process.communicate(text, timeout=900)[0]
        finally:
            process.terminate()
    expect("%s: %s" % (words, output), process.returncode, status)
    return output


def in_web(lab, *argv, **options):
    return script(lab, "dash", "exec", "shop-web", "--", *argv, **options)


def a_cluster_is_set_up(lab):
    """dash sets up two hosts, and BusyBox adds a third. The keys end up on the client."""
    script(lab, "dash", "setup", "--package", lab.package, "admin@a", "root@b")
    script(lab, "busybox", "setup", "root@c", "--package=" + lab.package)
    expect("the members", sorted(m["name"] for m in json.loads(script(lab, "dash", "members", "-o", "json"))), ["a", "b", "c"])
    expect("the mode of the keys", (lab.directory / "home/.config/kith/contexts/default/cluster.keys").stat().st_mode & 0o777, 0o600)
    expect("leftovers", [host.do("find /root /home -path '*/.kith-*' ! -type d") for host in lab.hosts], [""] * 3)
    expect("the tested hosts", script(lab, "dash", "doctor", "--deep", "--timeout", "2m").count("large transfers work"), 3)


def a_project_is_deployed(lab):
    """The host gets the variables and files that the project uses, and no others."""
    expect_in("the refusal", "common.conf, which is outside", script(lab, "dash", *DEPLOY, status=1, KITH_SHARE=""))
    wait("the host to clean up", lambda: not leftovers(lab), 120)
    output = script(lab, "dash", *DEPLOY)
    expect("the variables", {line.split()[-1] for line in output.splitlines() if "sending the variable" in line},
           set(VARIABLES) - {"UNUSED"})
    expect("their values", in_web(lab, "sh", "-c", 'printf "%s|" "$WORD" "$BARE" "$NESTED" "$EMPTY" "$COLOUR"').split("|")[:-1],
           [VARIABLES["WORD"], VARIABLES["BARE"], "inner", "", "red"])
    expect("the files", in_web(lab, "sh", "-c", "ls -A /src; cat /common.conf"), "it's a \\name\nversion\ncommon\n")
    for part in (lab.commit, "ada"):
        expect_in("the release", part, script(lab, "dash", "releases", "shop", "-o", "json"))


def commands_are_passed_on(lab):
    """Arguments, input and the exit status arrive intact."""
    words = ["", "a b", "it's", "$HOME `id` * \\", "two\nlines\n", "-n"]
    for client in CLIENTS:
        output = script(lab, client, "exec", "shop-web", "--", "sh", "-c", 'printf "%s|" "$@"; cat; exit 7', "sh", *words,
                        text="in", status=7)
        expect("the arguments", output.split("|"), [*words, "in"])


def nothing_stays_on_the_host(lab):
    """The backup password is on the client, an export does not land on the host, and an interrupted `logs -f` ends there."""
    password = lab.directory / "home/.config/kith/contexts/default/backup-password"
    for client in CLIENTS:
        expect_in("the note", str(password), script(lab, client, "backups", "init"))
    expect("the password", (len(password.read_text()), password.stat().st_mode & 0o777), (64, 0o600))
    lab.kith("backups", "init")  # fails if the cluster has another one
    expect("copies on the hosts", [host.do("find /root /home /tmp -name backup-password") for host in lab.hosts], [""] * 3)
    expect_in("the refusal", "would write on the host", script(lab, "dash", "volume", "export", "data", "--out", "rows.tar", status=1))
    expect_in("the refusal", "pipe a tar archive", script(lab, "dash", "volume", "import", "data", ".", status=1))
    expect_in("the refusal", "takes no flags", script(lab, "dash", "backups", "init", "--timeout", "9s", status=1))
    with start(lab, "dash", "logs", "-f", "shop-web") as process:
        expect_in("the log", "version", process.stdout.readline())
        os.killpg(process.pid, signal.SIGTERM)
    wait("the end of the command", lambda: not any(host.run("pgrep -f 'kith log[s]'").stdout for host in lab.hosts), 30)


def a_redeploy_keeps_the_data(lab):
    """BusyBox deploys an edit, and reads the logs."""
    in_web(lab, "sh", "-c", "echo written >>/data/rows")
    (lab.project / "src/version").write_text("version two\n")
    expect_not_in("the output", "NOT deployed", script(lab, "busybox", *DEPLOY))
    wait("the logs", lambda: "version two" in script(lab, "busybox", "logs", "web"), 60)
    expect("the data", in_web(lab, "cat", "/data/rows"), "seed\nwritten\n")
    expect("the seeded files", in_web(lab, "sh", "-c", "set -- /data/many/grüße-*; echo $#"), "1000\n")


def leftovers(lab):
    return "".join(host.run("pgrep -a buildah; ls -d /var/lib/kith/builds/build-*").stdout for host in lab.hosts)


def a_lost_connection_leaves_nothing(lab):
    """ssh is killed during a build. No process list has shown a value."""
    (lab.project / "Dockerfile").write_text(DOCKERFILE + "RUN sleep 876\n")
    with start(lab, "dash", *DEPLOY) as process:
        try:
            wait("the build", lambda: any(host.run("pgrep -f 'sleep 87[6]'").stdout for host in lab.hosts), 240)
            expect_not_in("the processes", VARIABLES["BARE"], run("ps", "-eww", "-o", "args"))
            master = lab.run("sh", "-c", "ssh -S /tmp/kith-ssh.%d.*/ssh-0 -O check a" % process.pid).stderr
            os.kill(int(re.search(r"pid=(\d+)", master)[1]), signal.SIGKILL)
            expect("the status", process.wait(120), 255)
        finally:
            process.terminate()
    wait("the host to clean up", lambda: not leftovers(lab), 120)
    (lab.project / "Dockerfile").write_text(DOCKERFILE)


def linux_builds_on_a_host(lab):
    """kith uses the same context. Its own deploy agrees with the host's on the origin, the files and the volumes."""
    without_builder = lab.run("env", "PATH=%s/dash" % lab.directory, lab.build + "/kith", "deploy", cwd=lab.project)
    expect_in("the error", "--builder host", without_builder.stderr)
    (lab.project / "src/version").write_text("version three\n")
    result = lab.kith(*DEPLOY, "--builder", "host", "--context", "default", "-o", "json", "-f", "compose.yaml", "web", cwd=lab.project)
    expect("the services", len(json.loads(result)), 1)
    expect("the version", in_web(lab, "cat", "/src/version"), "version three\n")
    plan = lab.try_kith("deploy", "--dry-run", cwd=lab.project)
    expect_in("the plan", "unchanged", plan.stdout)
    expect_not_in("the warnings", "NOT deployed", plan.stderr)


def main():
    images.need("bsdtar", "busybox", "dash")
    with DebianHosts(str(built_packages()["kith"]), ["bookworm"] * 3) as lab:
        prepare(lab)
        return story(*on(lab, a_cluster_is_set_up, a_project_is_deployed, commands_are_passed_on, nothing_stays_on_the_host,
                         a_redeploy_keeps_the_data, a_lost_connection_leaves_nothing, linux_builds_on_a_host))


if __name__ == "__main__":
    finish(main)
