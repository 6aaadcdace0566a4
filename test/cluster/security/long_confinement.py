#!/usr/bin/python3
"""New containers are confined as Docker's are, and their labels and logs belong to their stack."""
import ctypes
import errno
import json
import os
import pathlib
import platform
import subprocess
import sys
import tempfile
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

DOCKER_PROFILE = "usr/share/gocode/src/github.com/docker/docker/profiles/seccomp/default.json"
CAPABILITIES = {"DAC_READ_SEARCH": 2, "SYS_RAWIO": 17, "SYS_CHROOT": 18, "SYS_PTRACE": 19, "SYS_ADMIN": 21, "SYS_BOOT": 22, "SYS_NICE": 23,
                "AUDIT_WRITE": 29, "SYSLOG": 34, "SYS_MODULE": 16, "SYS_PACCT": 20, "SYS_TIME": 25, "SYS_TTY_CONFIG": 26,
                "PERFMON": 38, "BPF": 39}
# How github.com/moby/profiles has changed since Docker 20.10, which Debian 12 has. The key is the capability that a call needs.
ALLOWED_SINCE = {None: "cachestat fchmodat2 futex_requeue futex_wait futex_wake getxattrat listmount listxattrat map_shadow_stack mseal "
                       "name_to_handle_at pkey_alloc pkey_free pkey_mprotect process_vm_readv process_vm_writev removexattrat setxattrat "
                       "statmount uretprobe",
                 "SYS_ADMIN": "lsm_get_self_attr lsm_list_modules lsm_set_self_attr", "SYS_NICE": "set_mempolicy_home_node",
                 "SYS_TIME": "clock_settime64", "PERFMON": "perf_event_open", "BPF": "bpf"}
RESTRICTED_SINCE = {"io_uring_enter", "io_uring_register", "io_uring_setup", "socket"}
PROBE = "test/container-probe"
CLONE_NEWNS = 0x20000


def kith(lab, *words, **options):
    return lab.peers[0].kith(*words, timeout=180, **options)


def deploy(lab, stack, services, *flags):
    path = pathlib.Path(lab.folder, "compose.yaml")
    common = {"image": lab.image, "command": ["sh", "-c", "echo printed by %s.; exec sleep 1000" % stack], "init": True}
    path.write_text(json.dumps({"services": {name: {**common, **keys} for name, keys in services.items()}}))
    kith(lab, "deploy", "-f", str(path), "-p", stack, *flags)


def applies(rule, capability):
    own = {"caps": "CAP_" + capability, "arches": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]}
    return all(value in rule.get("includes", {}).get(key, [value]) and value not in rule.get("excludes", {}).get(key, [])
               for key, value in own.items())


def always_allowed(rules):
    return {name for rule in rules if rule["action"] == "SCMP_ACT_ALLOW" and not rule.get("args") for name in rule["names"]}


def the_filter_matches_dockers(lab):
    """With each capability, it allows the system calls that Docker's profile allows."""
    docker = json.loads(pathlib.Path(fetched(["golang-github-docker-docker-dev"], DOCKER_PROFILE)).read_text())["syscalls"]
    for capability, bit in CAPABILITIES.items():
        with tempfile.TemporaryDirectory() as store:
            subprocess.run([lab.program("kith-image"), "seccomp", store, "%x" % (1 << bit), "hardened"], check=True)
            allowed = always_allowed(json.loads(next(pathlib.Path(store).glob("*.json")).read_text())["syscalls"])
        reference = always_allowed(r for r in docker if applies(r, capability)) - RESTRICTED_SINCE
        reference.update(ALLOWED_SINCE[None].split(), ALLOWED_SINCE.get(capability, "").split())
        expect("calls beyond Docker's with " + capability, allowed - reference, set())
        expect("missing calls with " + capability, reference - allowed, set())
        expect("mounts with " + capability, "mount" in allowed, capability == "SYS_ADMIN")


def crypto_sockets_are_refused(lab):
    """The kernel refuses AF_ALG unless the service opts out, and lets a profiler read memory."""
    deploy(lab, "calls", {"default": {}, "open": {"security_opt": ["seccomp=unconfined", "apparmor=unconfined"]}})
    confined, unconfined = (kith(lab, "exec", "calls-" + name, "--", "/probe", "calls") for name in ("default", "open"))
    expect("errors by default", json.loads(confined), {"AF_INET": 0, "AF_ALG": errno.EPERM, "process_vm_readv": 0})
    expect("errors after opting out", json.loads(unconfined), json.loads(subprocess.check_output([lab.program(PROBE), "calls"])))
    kith(lab, "down", "calls")


def namespaces_need_a_privilege(lab):
    """The kernel enforces the filter, and sockets still work."""
    services = {"default": {}, "dropped": {"cap_drop": ["ALL"], "user": "1000"}, "admin": {"cap_add": ["SYS_ADMIN"]},
                "open": {"security_opt": ["seccomp=unconfined"]}}
    deploy(lab, "box", services)
    for name in services:
        said = kith(lab, "exec", "box-" + name, "--", "sh", "-c", "busybox ip -o link; busybox unshare -U echo made 2>&1; true")
        expect_in(said, "made" if name in ("admin", "open") else "Operation not permitted", said)
        expect_in("the links, by netlink", "LOOPBACK", said)
    kith(lab, "down", "box")


def labels_are_not_published(lab):
    """The lookup file, which every user can read, has only what `x-kith.meta` names."""
    deploy(lab, "tags", {"plain": {"labels": {"key": "HIDDEN"}},
                         "both": {"labels": {"key": "HIDDEN"}, "x-kith": {"meta": {"team": "PUBLIC"}}}})
    lookup = pathlib.Path(lab.peers[0].data, "lookup/services")
    wait("both services", lambda: all(text in lookup.read_bytes() for text in (b"tags-plain", b"PUBLIC")), 60)
    expect("a label in the lookup file", b"HIDDEN" in lookup.read_bytes(), False)
    expect_in("the label for an administrator", "HIDDEN", kith(lab, "service", "tags-plain"))
    kith(lab, "down", "tags")


def logs_stay_with_their_stack(lab):
    """A team reads them after `kith down`. Another stack that gets the service's name does not."""
    def read_as(team, *words):
        with mock.patch.dict(os.environ, KITH_TOKEN=pathlib.Path(lab.folder, team + ".token").read_text().strip()):
            done = kith(lab, "logs", "--all", *words, check=False)
        return done.stdout + done.stderr

    for team in ("shop", "shop-a"):
        role = pathlib.Path(lab.folder, "role.yaml")
        role.write_text(json.dumps({"role": team, "rules": [{"may": "run", "on": "stack:" + team}]}))
        kith(lab, "role", "apply", str(role))
        kith(lab, "token", "create", team, "--role", team, "--out", os.path.join(lab.folder, team + ".token"))
    deploy(lab, "shop", {"a-db": {}})
    wait("its output", lambda: "by shop." in read_as("shop", "shop-a-db"), 60)
    kith(lab, "down", "shop")
    wait("its output after `kith down`", lambda: "by shop." in read_as("shop", "-p", "shop", "a-db"), 60)
    wait("the name to be free", lambda: deploy(lab, "shop-a", {"db": {}}) is None, 120, 1)
    for team, other, words in (("shop-a", "shop", ["shop-a-db"]), ("shop", "shop-a", ["-p", "shop", "a-db"])):
        said = wait("the output of " + team, lambda: "by %s." % team in (text := read_as(team, *words)) and text, 60)  # noqa: B023
        expect_not_in("the other team's output", "by %s." % other, said)
    expect_not_in("the output of a named stack", "by shop.", read_as("shop-a", "-p", "shop", "a-db"))


def the_apparmor_profile_compiles(lab):
    """The host only claims to have AppArmor, so the parser checks the profile without loading it."""
    parser, result = fetched(["apparmor"], "sbin/apparmor_parser"), pathlib.Path(lab.folder, "compiled")
    wrapper = pathlib.Path(lab.folder, "bin/apparmor_parser")
    wrapper.write_text('#!/bin/sh\n%s --skip-kernel-load "$@" && echo ok >%s\necho no kernel; exit 1\n' % (parser, result))
    wrapper.chmod(0o755)
    for top, name, text in (("/sys/module", "apparmor/parameters/enabled", "Y"), ("/sys/kernel", "security/apparmor/profiles", "")):
        subprocess.run(["nsenter", "--mount", "--target", str(lab.peers[0].pid), "sh", "-c",
                        'mount -t tmpfs none "$0" && mkdir -p "$(dirname "$0/$1")" && echo "$2" >"$0/$1"', top, name, text], check=True)
    deploy(lab, "exempt", {"web": {"security_opt": ["apparmor=unconfined"]}})
    expect("a profile for an exempt container", result.exists(), False)
    deploy(lab, "armored", {"web": {}}, "--detach")
    wait("its refusal", lambda: "cannot load the AppArmor profile" in kith(lab, "events", "-n", "100"), 120)
    expect("the profile has compiled", result.exists(), True)


def main():
    images.need()
    expect("a mount namespace", ctypes.CDLL(None).unshare(CLONE_NEWNS), 0)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    with NetworkedCluster(1) as lab:
        layout = os.path.join(lab.folder, "images")
        probe = pathlib.Path(lab.program(PROBE)).read_bytes()
        images.write_image(layout, "confined", [images.layer({"probe": probe})], {"Env": ["PATH=/bin"]})
        lab.image = "oci:%s:confined" % layout
        os.makedirs(os.path.join(lab.folder, "bin"), exist_ok=True)
        os.environ["PATH"] = "%s/bin:%s" % (lab.folder, os.environ["PATH"])
        lab.start().wait_alive(60)
        return story(*on(lab, the_filter_matches_dockers, crypto_sockets_are_refused, namespaces_need_a_privilege, labels_are_not_published,
                         logs_stay_with_their_stack, the_apparmor_profile_compiles))


if __name__ == "__main__":
    finish(main)
