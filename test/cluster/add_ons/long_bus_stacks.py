#!/usr/bin/python3
"""`kith bus on`, and what becomes of the bus's cluster-wide names when a project is deployed twice or changes."""
import ctypes
import json
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import ROOT, Cluster, Skipped, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from separate_hosts import CLONE_NEWNS  # noqa: E402
from test_json_values import written  # noqa: E402

PROGRAMS = "/usr/local/sbin"  # in the PATH of services. The test has its own


def the_bus_starts_without_a_restart(cluster):
    """The hosts have only Debian 12's server, which is enough for one. For three, they download a newer one."""
    first = cluster.peers[0]
    pid = first.pid
    expect_in("the remedy", "kith bus on", first.kith("messages", check=False).stderr)
    expect_in("without a server", "kith logs kith-nats", first.kith("messages", "on", check=False, timeout=120).stderr)
    expect_in("the cause", "needs nats-server", first.kith("logs", "kith-nats"))
    shutil.copy(fetched(["nats-server"], "usr/sbin/nats-server"), PROGRAMS)
    wait("the bus", lambda: first.kith("messages", "on", "--timeout", "30s", check=False).returncode == 0, 120)
    first.kith("queue", "create", "mail")
    first.kith("send", "mail", "kept")
    expect_in("growing on one host", "needs three hosts", first.kith("messages", "grow", cluster.folder + "/copy", check=False).stderr)
    shutil.copy(os.path.join(ROOT, "deploy/debian/get-nats-server"), PROGRAMS)
    for peer in cluster.peers[1:]:
        peer.start()
    cluster.wait_alive(60)
    first.kith("messages", "grow", cluster.folder + "/copy", timeout=200)
    first.kith("messages", "on")
    programs = [os.readlink("/proc/%d/exe" % i["pid"]) for i in first.ask("instances", "kith-nats")]
    expect("the servers' programs", [path.endswith("/downloaded/nats-server") for path in programs], [True] * 3)
    expect("the message, and the daemon", (first.kith("receive", "mail").strip(), first.pid), ("kept", pid))
    cluster.wait_healthy(120)


def apply_worker(cluster, stack, **messages):
    """Returns the command's output. The function returns the name of its stack."""
    text = json.dumps({"service": "worker", "stack": stack, "run": {"function": ["echo", json.dumps(stack)]},
                       "functions": {"shop.who": {}, stack + ".who": {}}, "messages": {"streams": ["mail", "of-" + stack], **messages}})
    done = cluster.peers[0].kith("apply", written(cluster, "worker.yaml", text), check=False)
    expect(done.stderr, done.returncode, 0)
    wait("its own function", lambda: cluster.peers[0].kith("call", stack + ".who"), 120)
    return done.stdout + done.stderr


def find_responders(cluster):
    return {json.loads(cluster.peers[0].kith("call", "shop.who")) for _ in range(20)}


def may_receive(cluster, service):
    """With the service's own key."""
    peer, directory = cluster.peers[0], pathlib.Path(cluster.folder, "key-" + service)
    peer.kith("messages", str(directory), service, "--force")
    (directory / "messages-servers").write_text(",".join(peer.ask("messages")["servers"]).replace("tls://", ""))
    os.environ.update(KITH_MESSAGES=str(directory), KITH_MESSAGES_NAME=service)
    try:
        return peer.kith("receive", "mail", check=False).stdout.strip() == "kept"
    finally:
        del os.environ["KITH_MESSAGES"], os.environ["KITH_MESSAGES_NAME"]


def a_second_stack_takes_no_jobs_or_calls(cluster):
    """Unless it says so. The original keeps its own when it is deployed again."""
    expect_not_in("the first deploy", "warning", apply_worker(cluster, "shop"))
    expect_in("the second", "leaves the streams and functions of shop-worker", apply_worker(cluster, "staging"))
    expect_not_in("the first again", "warning", apply_worker(cluster, "shop"))
    expect("who responds and receives", (find_responders(cluster), may_receive(cluster, "shop-worker"),
                                         may_receive(cluster, "staging-worker")), ({"shop"}, True, False))
    expect_not_in("a deploy that shares", "warning", apply_worker(cluster, "staging", shared=True))
    wait("both", lambda: find_responders(cluster) == {"shop", "staging"} and may_receive(cluster, "staging-worker"), 120)
    apply_worker(cluster, "staging")
    wait("the original alone", lambda: find_responders(cluster) == {"shop"} and not may_receive(cluster, "staging-worker"), 120)


def stacks_that_share_keep_doing_so(cluster):
    """Here the copy had the stream before the original."""
    apply_worker(cluster, "staging", streams=["new"])
    for stack, other in (("shop", "staging"), ("staging", "shop")):
        expect_in(stack, "shares new on the message bus with %s-worker" % other, apply_worker(cluster, stack, streams=["new"]))


def deploy(cluster, **services):
    """Returns the errors. Nothing has to run."""
    image = "oci:%s/image:idle" % cluster.folder
    service = {"image": image, "network_mode": "host", "deploy": {"replicas": 0}}
    model = {"services": {name: {**service, **({"deploy": {}} if "scale" in keys else {}),
                                 "x-kith": {"ports": {"http": "auto"}, **keys}} for name, keys in services.items()}}
    done = cluster.peers[0].kith("deploy", "-p", "api", "--detach", "--remove-orphans", "-f",
                                 written(cluster, "compose.yaml", json.dumps(model)), check=False)
    return done.stderr if done.returncode else ""


def a_deploy_checks_compatibility(cluster):
    """Also of a queue, and of a function that moves to another service."""
    images.write_image(cluster.folder + "/image", "idle", [images.layer({})], {"Cmd": ["sleep", "1000"]})
    integer, text = {"input": {"type": "integer"}}, {"input": {"type": "string"}}
    for key, name, path in (("functions", "api.price", {}), ("functions", "price", {"path": "/"}), ("queues", "mail", {"path": "/"})):
        expect("the first version", deploy(cluster, one={key: {name: {**path, **integer}}}), "")
        for service in ("one", "two"):
            expect_in("a patch", "use version 2.0.0", deploy(cluster, **{service: {key: {name: {**path, **text, "version": "1.0.1"}}}}))
        expect("a major version", deploy(cluster, two={key: {name: {**path, **text, "version": "2"}}}), "")
    queue = {"queues": {"jobs": {"path": "/"}}}
    alone = written(cluster, "alone.yaml", json.dumps({"service": "alone", "run": {"exec": ["true"]}, "ports": {"http": "auto"}, **queue}))
    expect_in("without a stack", "belongs to a stack", cluster.peers[0].kith("apply", alone, check=False).stderr)
    expect_in("two consumers", "both consume the queue jobs", deploy(cluster, one=queue, two=queue))
    expect_in("one name", "rename one", deploy(cluster, one={**queue, "functions": {"jobs": {"path": "/"}}}))


def references_of_schemas_are_resolved(cluster):
    """A deploy is refused if a $ref leads nowhere, or is escaped so that it would check nothing."""
    for key, side in ("functions", "input"), ("functions", "output"), ("queues", "input"):
        for schema, text in (({"$ref": "#/missing"}, '"#/missing" cannot be resolved'),
                             ({"items": {"$ref": "a.json"}}, "nothing is fetched"),
                             ({"$defs": {"unused": {"$ref": "#missing"}}}, "cannot be resolved"),
                             ({"$$ref": "#/$$defs/n", "$defs": {"n": {}}}, "write $ref")):
            expect_in(repr(schema), text, deploy(cluster, one={key: {"check": {"path": "/", side: schema}}}))
    valid = {"$ref": "#/$$defs/n", "$defs": {"n": {"type": "integer"}}}
    expect("a valid one", deploy(cluster, one={"functions": {"check": {"path": "/", "input": valid}}}), "")
    released = {"service": "lax", "count": 0, "run": {"function": ["cat"]}, "functions": {"lax.echo": {"input": {"$$ref": "#"}}}}
    done = cluster.peers[0].kith("apply", written(cluster, "lax.yaml", json.dumps(released)), check=False)
    expect("a function without a path", (done.returncode, "write $ref" in done.stdout + done.stderr), (0, True))


def scaling_to_zero_strands_no_call_or_job(cluster):
    """A service may scale to zero only if all that it serves starts it again."""
    queues, functions = {"queues": {"jobs": {"path": "/"}}}, {"functions": {"rate": {"path": "/"}}}
    by_queue = {"scale": {"min": 0, "max": 2, "by": "queue"}}
    by_requests = {"scale": {"min": 0, "max": 2, "by": "requests"}, "mesh": "http"}
    for keys in {**by_queue, **queues, **functions}, {**by_queue, **queues, "functions": {"api.rate": {}}}, {**by_requests, **functions}:
        expect_in(repr(keys), "a call does not start the service", deploy(cluster, one=keys))
    expect_in("a queue", "requires by: queue", deploy(cluster, one={**by_requests, **queues}))
    expect("one instance at least", deploy(cluster, one={**queues, **functions, "scale": {"min": 1, "max": 2, "by": "queue"}}), "")


def main():
    if shutil.which("nats-server", path="/usr/local/bin:/usr/sbin:/usr/bin") or os.path.exists("/usr/share/kith"):
        raise Skipped("this machine has nats-server or Kith installed")
    if os.getuid() != 0 or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        raise Skipped("it needs root and mount namespaces")
    subprocess.run("mount --make-rprivate / && mount -t tmpfs -o mode=755 none " + PROGRAMS, shell=True, check=True)
    with Cluster(3) as cluster:
        cluster.peers[0].start()
        cluster.wait_alive(60)
        return story(*on(cluster, the_bus_starts_without_a_restart, a_second_stack_takes_no_jobs_or_calls,
                         stacks_that_share_keep_doing_so, a_deploy_checks_compatibility, references_of_schemas_are_resolved,
                         scaling_to_zero_strands_no_call_or_job))


if __name__ == "__main__":
    finish(main)
