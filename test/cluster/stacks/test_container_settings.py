#!/usr/bin/python3
"""Container settings and mounts, as a program inside sees them."""
import os
import pathlib
import signal
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, Failed, expect, finish, on, story, wait  # noqa: E402


def apply(cluster, name, text, program="[sleep, '1000']"):
    path = os.path.join(cluster.folder, name + ".yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write('service: %s\nrun: {image: "%s", exec: %s}\nmin_up: 100ms\n%s\n' % (name, cluster.image, program, text))
    cluster.peers[0].kith("apply", path)


def instance(cluster, name):
    return (cluster.peers[0].ask("instances", name) or [{"state": "", "reason": ""}])[-1]


def start(cluster, name, text, **more):
    """Returns a function that runs a shell command in the container."""
    apply(cluster, name, text, **more)
    wait(name + " to run", lambda: instance(cluster, name)["state"] == "running", 60)
    return lambda command: cluster.peers[0].kith("exec", name, "--", "sh", "-c", command).strip()


def settings_reach_the_program(cluster):
    """Host name, limits, sysctls, groups, capabilities, devices and a read-only root are as the file says."""
    inside = start(cluster, "all", """stop: {grace: 1s}
container:
  hostname: db
  domainname: example.com
  shm_size: 128MiB
  read_only: true
  no_new_privileges: true
  ulimits: {nofile: {soft: 500, hard: 600}}
  sysctls: {kernel.shmmni: 77}
  groups: [logs, 4000]
  cap_drop: [ALL]
  cap_add: [CHOWN]
  oom_score_adj: 300
  devices: [{host: /dev/zero, at: /dev/nothing}]
mounts: [{tmpfs: /scratch, options: size=1m}]""")
    expect("names", inside("hostname; echo $HOSTNAME; cat /etc/hostname /proc/sys/kernel/domainname").split(), ["db"] * 3 + ["example.com"])
    expect("/dev/shm", inside("echo $(( $(stat -fc '%b * %S' /dev/shm) ))"), str(128 << 20))
    expect("limits", inside("ulimit -Sn; ulimit -Hn; cat /proc/sys/kernel/shmmni /proc/self/oom_score_adj").split(), ["500", "600", "77",
                                                                                                                      "300"])
    expect("groups", inside("grep Groups /proc/self/status").split()[1:], ["0", "50", "4000"])
    expect("privileges", inside("grep -e CapEff -e NoNewPrivs /proc/self/status").split()[1::2], ["0000000000000001", "1"])
    expect("the device", inside("head -c 3 /dev/nothing | tr '\\0' x"), "xxx")
    expect("writes", inside("touch /x 2>/dev/null || echo refused; touch /scratch/x && echo written").split(), ["refused", "written"])
    expect("/etc/hostname", inside("touch /etc/hostname 2>/dev/null || echo refused"), "refused")


def the_program_can_be_process_one(cluster):
    """Without an init the program is process 1, gets its stop signal, and its exit status counts."""
    program = """[sh, -c, "trap 'echo winch; exit 7' WINCH; echo pid $$; while :; do sleep 0.1; done"]"""
    inside = start(cluster, "direct", "container: {init: false}\nstop: {signal: SIGWINCH, after: off, grace: 60s}", program=program)
    expect("a command beside it", inside("cat /proc/1/comm"), "sh")
    cluster.peers[0].kith("stop", "direct")
    wait("its exit", lambda: "status 7" in instance(cluster, "direct")["reason"], 30)
    expect("its output", cluster.peers[0].kith("logs", "direct").split()[-3:], ["pid", "1", "winch"])
    apply(cluster, "absent", "container: {init: false}", program="[/nowhere]")
    wait("the cause", lambda: "/nowhere: No such file" in instance(cluster, "absent")["reason"], 30)


def a_shell_waits_for_input(cluster):
    """With tty or stdin_open a shell that reads commands stays up."""
    for name, key in (("terminal", "tty"), ("open", "stdin_open")):
        inside = start(cluster, name, "container: {%s: true, init: false}\nstop: {grace: 1s}" % key, program="[sh]")
        expect(name, inside("ls -l /proc/1/fd/0 | grep -c -e pts -e pipe"), "1")


def output_can_be_reopened_without_root(cluster):
    """A program that has dropped root can open /dev/stdout."""
    start(cluster, "dropped", "", program="""[busybox, su, web, -c, "echo reopened > /dev/stdout; sleep 1000"]""")
    wait("its line", lambda: "reopened" in cluster.peers[0].kith("logs", "dropped"), 30)


def slot_volumes_begin_with_the_image(cluster):
    """A slot's volume is filled from the image once, keeps owners, and outlasts a restart."""
    inside = start(cluster, "slot", "mounts: [{slot: data, at: /data}, {slot: bare, at: /srv, no_copy: true}]")
    expect("copied", inside("stat -c %u /data; cat /data/first; ls /srv; echo changed > /data/first").split(), ["1000", "image"])
    before = instance(cluster, "slot")["pid"]
    cluster.peers[0].kith("restart", "slot")
    wait("the restart", lambda: (i := instance(cluster, "slot"))["state"] == "running" and i["pid"] != before, 60)
    expect("kept", inside("cat /data/first"), "changed")


def a_subpath_stays_in_its_volume(cluster):
    """A link that the container has left in its volume does not lead a later mount to the host's files."""
    inside = start(cluster, "link", "mounts: [{slot: data, at: /data}]")
    inside("mkdir /data/logs; echo kept > /data/logs/a; busybox ln -s /etc /data/out")
    start(cluster, "link", "mounts: [{slot: data, at: /logs, subpath: logs}]")
    wait("the subpath", lambda: inside("cat /logs/a") == "kept", 60)
    apply(cluster, "link", "mounts: [{slot: data, at: /logs, subpath: out}]\nrollback: off")
    wait("a refusal", lambda: "cannot open the subpath out" in instance(cluster, "link")["reason"], 60)


def absent_subpaths_and_own_resolv_conf(cluster):
    """A subpath like that of a nested bind mount is created, and no mount hides the service's resolv.conf."""
    inside = start(cluster, "nested", "mounts: [{slot: certs, at: /certs}, {slot: certs, at: /live, subpath: a/live, no_copy: true}]\n"
                                      "files: {/etc/resolv.conf: {text: search own.test}}")
    expect("the subpath", inside("touch /live/key; ls /certs/a/live"), "key")
    expect("resolv.conf", inside("cat /etc/resolv.conf"), "search own.test")


def host_paths_are_created_and_read_only_below(cluster):
    """A missing path of the host is created. Read-only holds for the file systems mounted below it, too."""
    path = os.path.join(cluster.folder, "made", "here")
    inside = start(cluster, "host", "mounts: [{host: %s, at: /made}, {host: /dev, at: /hostdev, read_only: true}]" % path)
    inside("touch /made/x")
    expect("on the host", os.listdir(path), ["x"])
    expect("/dev/shm of the host", inside("grep ' /hostdev/shm ' /proc/mounts | grep -vc ' ro,'; true"), "0")


def a_check_fails_after_its_start_period(cluster):
    """An instance that never passes is starting during its start period, and unhealthy after it."""
    apply(cluster, "late", "check: {exec: ['false'], every: 200ms, timeout: 5s, fail: 2, start_period: 3s}\nrollback: off")
    found = wait("it to be unhealthy", lambda: instance(cluster, "late")["state"] == "unhealthy" and instance(cluster, "late"), 60)
    if found["restarts"]:
        raise Failed("it was restarted")


def nothing_with_a_lease_survives_its_runner(cluster):
    """While kithd is down, a killed kith-run takes along a process 1 that changed its user, and a program's children."""
    peer, path = cluster.peers[0], pathlib.Path(cluster.folder, "plain.yaml")
    start(cluster, "leased", "partition: quorum\ncontainer: {init: false}\nstop: {grace: 1s}",
          program="[busybox, su, web, -c, 'exec env -i sleep 1000']")
    path.write_text("service: plain\npartition: quorum\nrun: {exec: [/bin/sh, -c, 'sleep 1000 & wait']}\n")
    peer.kith("apply", str(path))
    boxed, shell = instance(cluster, "leased")["pid"], wait("the program", lambda: instance(cluster, "plain").get("pid"), 60)
    child = int(wait("its child", pathlib.Path("/proc/%d/task/%d/children" % (shell, shell)).read_text, 60))
    wait("another user", lambda: status(boxed)["Uid"].split()[0] != "0", 60)
    peer.kill()
    try:
        for pid in (boxed, shell):
            os.kill(int(status(pid)["PPid"]), signal.SIGKILL)
        for name, pid in (("process 1", boxed), ("the child", child)):
            wait(name + " to be killed", lambda pid=pid: status(pid).get("State", "Z")[0] == "Z", 30)
    finally:
        peer.start("--insecure")
    wait("the container to run again", lambda: instance(cluster, "leased").get("pid") not in (None, 0, boxed), 90)
    peer.kith("stop", "leased", "plain")  # the cluster's end kills the guards too
    wait("both to stop", lambda: not any(instance(cluster, name).get("pid") for name in ("leased", "plain")), 60)


def containers_start_under_systemd(cluster):
    """A kithd that reports to systemd starts containers: runc would wait for them to report too."""
    peer, path = cluster.peers[0], os.path.join(cluster.folder, "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(path)
        systemd.settimeout(60)
        peer.kill()
        os.environ["NOTIFY_SOCKET"] = path
        peer.start("--insecure")
        del os.environ["NOTIFY_SOCKET"]
        expect("its report", systemd.recv(100), b"READY=1")
        inside = start(cluster, "supervised", "mounts: [{slot: data, at: /data}]")
        expect("the variable in the container", inside("echo $NOTIFY_SOCKET"), "")


def status(pid):
    try:
        return dict(line.split(":\t", 1) for line in pathlib.Path("/proc/%d/status" % pid).read_text().splitlines() if ":\t" in line)
    except OSError:
        return {}


def main():
    images.need()
    with Cluster(1, secure=False) as cluster:
        layout = os.path.join(cluster.folder, "images")
        files = {"etc/passwd": "root:x:0:0::/:/bin/sh\nweb:x:1000:1000::/:/bin/sh\n", "etc/group": "web:x:1000:\nlogs:x:50:\n",
                 "data": None, "data/first": "image", "srv/hidden": "x"}
        images.write_image(layout, "v1", [images.layer(files, owners={"data": 1000})], {"Env": ["PATH=/bin"]})
        cluster.image = "oci:%s:v1" % layout
        cluster.start("--insecure")
        cluster.wait_alive(30)
        return story(*on(cluster, settings_reach_the_program, the_program_can_be_process_one, a_shell_waits_for_input,
                         output_can_be_reopened_without_root, slot_volumes_begin_with_the_image, a_subpath_stays_in_its_volume,
                         absent_subpaths_and_own_resolv_conf,
                         host_paths_are_created_and_read_only_below, a_check_fails_after_its_start_period,
                         nothing_with_a_lease_survives_its_runner, containers_start_under_systemd))


if __name__ == "__main__":
    finish(main)
