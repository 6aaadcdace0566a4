#!/usr/bin/python3
"""Registry logins, `kith images` and its prune, placement by architecture, and a rollback to a named version, on three hosts."""
import glob
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, eventually, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402

NET = loopback_net()
REGISTRY = NET + ".200:5000"
USER, PASSWORD = "deploy", 'pa:ss "wörd" $x'
HASH = "$2b$04$clxkCmAfM9aGHCwHstgV8O6OlvNdb8tEu.WoZ0VdlJljEUpa9betC"  # bcrypt, which alone docker-registry accepts
CONFIG = {"Cmd": ["sleep", "100000"], "Env": ["PATH=/bin"]}


def kith(cluster, *words, text="", token=None):
    env = {**os.environ, "KITH_DIR": cluster.operator, **({"KITH_TOKEN": token} if token else {})}
    done = subprocess.run([cluster.program("kith"), "-a", cluster.peers[0].socket, *words], input=text, env=env,
                          capture_output=True, text=True, timeout=120, check=False)
    expect_not_in("the password in the output of `kith %s`" % " ".join(words), PASSWORD, done.stdout + done.stderr)
    return done.returncode, done.stdout + done.stderr


def must(cluster, *words, **options):
    status, output = kith(cluster, *words, **options)
    expect("`kith %s`: %s" % (" ".join(words), output), status, 0)
    return output


def push(cluster, name, version, **overrides):
    tag = name.replace(":", "-").replace("/", "-") + version
    images.write_image(cluster.layout, tag, [images.layer({}), images.layer({"version": version}, links=False)], CONFIG,
                       overrides=overrides)
    cluster.registry.push(cluster.layout, tag, name, USER + ":" + PASSWORD)


def apply(cluster, service, image, more="", flags=(), token=None):
    text = 'service: %s\nrun: {image: "%s/%s"}\nstop: {after: "off", grace: 100ms}\nmin_up: 200ms\n%s' % (service, REGISTRY, image, more)
    return kith(cluster, "apply", "-", *flags, text=text, token=token)


def versions(cluster, service):
    try:
        return [pathlib.Path("/proc/%d/root/version" % i["pid"]).read_text()
                for i in cluster.peers[0].ask("instances", service) if i["state"] == "running" and i["pid"]]
    except OSError:
        return None


def wait_versions(cluster, service, wanted):
    wait("%s to run %s" % (service, wanted), lambda: versions(cluster, service) == wanted, 120)


def refusal(cluster, service, answer, text):
    """The apply or `kith why` has the text, and nothing runs."""
    if answer[0] == 0 or text not in answer[1]:
        wait("`kith why %s` to say %s" % (service, text), lambda: text in kith(cluster, "why", service)[1], 60)
    if answer[0] == 0:
        expect("instances of " + service, versions(cluster, service), [])
        must(cluster, "rm", service, "--wait")


def a_missing_or_wrong_login_names_the_remedy(cluster):
    """Without a valid login, the message names the command that gives one."""
    push(cluster, "team/app:1", "1")
    refusal(cluster, "b-web", apply(cluster, "b-web", "team/app:1"), "kith images login")
    must(cluster, "images", "login", REGISTRY, USER, "b", text="wrong\n")
    refusal(cluster, "b-web", apply(cluster, "b-web", "team/app:1"), "kith images login")


def one_login_serves_every_host(cluster):
    """The password is given once. No host stores it in clear."""
    must(cluster, "images", "login", "https://%s/" % REGISTRY, USER, "b", text=PASSWORD + "\r\n")
    status, output = apply(cluster, "b-web", "team/app:1", "count: 3\n")
    expect("the apply: " + output, status, 0)
    wait_versions(cluster, "b-web", ["1"] * 3)
    encoded = subprocess.run(["base64", "-w0"], input=USER + ":" + PASSWORD, capture_output=True, text=True, check=True).stdout
    found = subprocess.run(["grep", "-rlaF", "-D", "skip", "-e", PASSWORD, "-e", encoded, *(p.data for p in cluster.peers)],
                           capture_output=True, text=True, check=False)
    expect("files with the password", found.stdout, "")


def a_new_password_restarts_nothing(cluster):
    """A running service does not depend on its login."""
    def pids():
        return sorted(i["pid"] for i in cluster.peers[0].ask("instances", "b-web"))
    before = pids()
    for password in ("other", PASSWORD):
        must(cluster, "images", "login", REGISTRY, USER, "b", text=password)
    expect("the apply", apply(cluster, "b-web", "team/app:1", "count: 3\n", ["--wait"])[0], 0)
    expect("the processes", pids(), before)


def another_team_gets_neither_the_login_nor_the_image(cluster):
    """Every host has B's image, by tag and by digest. A's token cannot run it."""
    must(cluster, "role", "apply", "-", text="role: a\nrules: [{may: run, on: 'service:a-*'}, {may: run, on: 'secret:a-*'}]\n")
    token = cluster.peers[0].ask("token", "create", "a", "--role", "a")["token"]
    digest = wait("the image in the list", lambda: cluster.peers[0].ask("images"), 60)[0]["digest"]
    for image in ("team/app:1", "team/app@" + digest):
        refusal(cluster, "a-web", apply(cluster, "a-web", image, token=token), "kith images login")
    must(cluster, "images", "login", REGISTRY, USER, text=PASSWORD)
    refusal(cluster, "a-web", apply(cluster, "a-web", "team/app:1", token=token), "kith images login")
    # By default a failed batch is undone, which would remove the service while it is examined.
    batch = 'batch: a\non_failure: stop\ncommands: [{apply: {service: a-web, run: {image: "%s/team/app:1"}}}]\n' % REGISTRY
    refusal(cluster, "a-web", kith(cluster, "batch", "-", text=batch, token=token), "kith images login")
    status, output = kith(cluster, "images", "login", REGISTRY, USER, "b", text="x", token=token)
    expect("A's login for B: " + output, status != 0, True)
    expect_not_in("the images that A sees", "team/app", kith(cluster, "images", token=token)[1])
    expect("A's prune", kith(cluster, "images", "prune", token=token)[0] != 0, True)


def a_rollback_goes_to_any_kept_version(cluster):
    """Each version has its digest, and a rollback runs that image although the tag has moved."""
    first = cluster.peers[0].ask("images")[0]["digest"]
    for version in ("2", "3"):
        push(cluster, "team/app:1", version)
        apply(cluster, "b-web", "team/app:1", "count: 3\n", ["--pull"])
        wait_versions(cluster, "b-web", [version] * 3)
    listed = cluster.peers[0].ask("rollout", "b-web")
    wanted = next(v for v in listed["versions"] if v["digest"] == first)
    must(cluster, "rollback", "b-web", wanted["id"])
    wait_versions(cluster, "b-web", ["1"] * 3)
    status, output = kith(cluster, "rollback", "b-web", "0" * 26)
    expect("an unknown version: " + output, (status != 0, "kith service rollout" in output), (True, True))


def placement_knows_the_architecture(cluster):
    """An image for another CPU is placed nowhere, and `kith why` names both architectures."""
    foreign = next(a for a in ("s390x", "riscv64", "ppc64le") if not os.path.exists("/proc/sys/fs/binfmt_misc/qemu-" + a))
    own, = {m["architecture"] for m in cluster.peers[0].ask("members")}
    push(cluster, "foreign:1", "foreign", architecture=foreign)
    answer = apply(cluster, "foreign", "foreign:1")
    why = answer[1] + kith(cluster, "why", "foreign")[1]
    expect("both architectures: " + why, (foreign in why, own in why), (True, True))
    refusal(cluster, "foreign", answer, foreign)


def prune_removes_only_unused_images(cluster):
    """`kith images` lists each image with its hosts. A prune removes those that no service names."""
    push(cluster, "once:1", "once")
    apply(cluster, "once", "once:1")
    wait_versions(cluster, "once", ["once"])

    def listed(name):
        return [i for i in cluster.peers[1].ask("images") if name in i["image"]]

    def directories(image):
        return glob.glob(os.path.join(cluster.folder, "h*", "images", image["digest"].replace(":", "-")))
    wait("the standby copies", lambda: [len(i["hosts"]) for i in listed("/once")] == [3], 120)
    image, = listed("/once")
    expect("a used image", (image["kept"], image["services"]), (True, ["once"]))
    expect("its directories", len(directories(image)), 3)
    must(cluster, "rm", "once", "--wait")
    wait("an unused image", lambda: [i["kept"] for i in listed("/once")] == [False], 60)
    cluster.let_react(0)  # each host prunes by its own view
    before = listed("")
    used = [path for i in before if i["kept"] for path in directories(i)]
    expect_in("the report", "removed %d unused image" % sum(not i["kept"] for i in before), must(cluster, "images", "prune"))
    eventually("what is listed", cluster.peers, lambda peer: [i for i in peer.ask("images") if "/once" in i["image"]], [])
    expect("the directories of the unused image", directories(image), [])
    expect("the directories of used images exist", {os.path.isdir(path) for path in used}, {True})
    expect("the other service", versions(cluster, "b-web"), ["1"] * 3)


def main():
    images.need()
    with Cluster(3, net=NET) as cluster:
        cluster.layout = os.path.join(cluster.folder, "layout")
        htpasswd = pathlib.Path(cluster.folder, "htpasswd")
        htpasswd.write_text("%s:%s\n" % (USER, HASH))
        cluster.registry = images.Registry(cluster.folder, REGISTRY, str(htpasswd))
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_missing_or_wrong_login_names_the_remedy, one_login_serves_every_host,
                         a_new_password_restarts_nothing,
                         another_team_gets_neither_the_login_nor_the_image, a_rollback_goes_to_any_kept_version,
                         placement_knows_the_architecture, prune_removes_only_unused_images))


finish(main)
