#!/usr/bin/python3
"""What the workers of cluster-wide functions may do on the message bus."""
import contextlib
import json
import os
import pathlib
import sys
from typing import Any, Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, with_program  # noqa: E402
from fetch import fetched  # noqa: E402
from long_call_versions import apply, start_call  # noqa: E402
from test_access_bus import allowed, connect  # noqa: E402
from test_json_values import written  # noqa: E402

GET = "$JS.API.DIRECT.GET.KITH-CACHE"


def await_connection(what: str, open_connection: Callable[[], Nats]) -> Nats:
    """The server refuses a key until it has reloaded its accounts, and drops new connections while it does."""
    def attempt() -> Nats | None:
        with contextlib.suppress(OSError):
            return open_connection()
        return None
    client: Nats = wait(what, attempt, 60)
    return client


def connect_as(cluster: Cluster, service: str) -> Nats:
    peer, directory = cluster.peers[0], pathlib.Path(cluster.folder, "key-" + service)
    peer.kith("messages", str(directory), service, "--force")
    key, authority = ((directory / name).read_text().strip() for name in ("messages.nk", "messages-ca.pem"))
    return await_connection("the key of " + service, lambda: Nats(peer.ask("messages")["servers"][0], key, authority, service))


def add_client(cluster: Cluster, name: str, **keys: Any) -> Nats:
    """Returns once the server has reloaded its accounts. The test acts as the service's process."""
    text = json.dumps({"service": name, "count": 0, "run": {"exec": ["sleep", "1000"]}, **keys})
    cluster.peers[0].kith("apply", written(cluster, name + ".yaml", text))
    return connect_as(cluster, name)


def connect_with_token(cluster: Cluster, name: str, *rules: dict[str, Any]) -> Nats:
    peer, directory = cluster.peers[0], os.path.join(cluster.folder, name)
    peer.kith("role", "apply", written(cluster, "role.yaml", json.dumps({"role": name, "rules": rules})))
    os.environ["KITH_TOKEN"] = peer.kith("token", "create", name, "--role", name).strip()
    try:
        example = peer.kith("messages", directory)
    finally:
        del os.environ["KITH_TOKEN"]
    return await_connection("the token's key", lambda: connect(cluster, example, directory))


def connect_as_operator(cluster: Cluster) -> Nats:
    directory = os.path.join(cluster.folder, "operator-key")
    example = cluster.peers[0].kith("messages", directory, "--force")
    return await_connection("the bus", lambda: connect(cluster, example, directory))


def replies_survive_a_reload(cluster: Cluster) -> None:
    """A worker replies to a service and a token after another deploy. It reaches no inbox of those that may not call it."""
    shop = {"may": "write", "on": ["topic:shop.*"]}
    callers = [add_client(cluster, "web", messages={"publish": ["shop.*"]}), connect_with_token(cluster, "buyer", shop)]
    denied = connect_with_token(cluster, "denied", shop, {"deny": "topic:shop.price"})
    with add_client(cluster, "price", functions={"shop.price": {}}) as worker:
        worker.subscribe("shop.price")
        worker.flush()
        for caller in callers:
            caller.publish("shop.price", b"1", caller.inbox + ".1")
        requests = [worker.next() for _ in callers]
        blog = add_client(cluster, "blog", messages={"publish": ["blog.posted"]})
        for request in requests:
            worker.publish(request.reply, b"3")
        worker.flush()
        expect("the replies", [caller.next().payload for caller in callers], [b"3", b"3"])
        for other in blog, denied:
            expect("publishing to " + other.inbox, allowed(worker, lambda subject: worker.publish(subject, b""), other.inbox + ".1"), False)
        expect("reading a caller's inbox", allowed(worker, worker.subscribe, "_INBOX.web.>"), False)


def a_program_replies_after_a_reload(cluster: Cluster) -> None:
    """The program of `run: {function}` replies after another deploy, to `kith call` and to any NATS client."""
    gate, peer = pathlib.Path(cluster.folder, "gate"), cluster.peers[0]
    gate.mkdir()
    gate.chmod(0o777)
    os.chmod(cluster.folder, 0o711)
    script = 'read -r n; [ "$n" = 0 ] || { touch "$0/$n"; until [ -e "$0/open" ]; do sleep 0.1; done; }; echo $n'
    apply(cluster, "slow", {"shop.slow": {}}, ["sh", "-c", script, str(gate)])
    wait("the function", lambda: peer.kith("call", "shop.slow", "0"), 120)
    with connect_as(cluster, "web") as web, start_call(cluster, "shop.slow", "1") as command:
        web.publish("shop.slow", b"2", web.inbox + ".1")
        wait("both calls", lambda: len(list(gate.iterdir())) == 2, 30)
        add_client(cluster, "wiki", messages={"publish": ["wiki.edited"]})
        (gate / "open").touch()
        expect("the replies", (command.communicate()[0].strip(), web.next().payload.strip()), (b"1", b"2"))


def collect_runs(client: Nats, function: str) -> set[bytes]:
    """The distinct results of many calls with the same arguments."""
    return {client.request(function, b"1").payload for _ in range(30)}


def cache_state(operator: Nats) -> dict[str, Any]:
    """Empty without a response. While the server reloads its accounts, JetStream loses requests or has no responders."""
    timeout = operator.socket.gettimeout()
    operator.socket.settimeout(3)
    try:
        return dict(operator.stream("STREAM.INFO.KITH-CACHE")["state"])
    except (TimeoutError, json.JSONDecodeError):
        return {}
    finally:
        operator.socket.settimeout(timeout)


def replicas_share_cached_results(cluster: Cluster) -> None:
    """The instances of `run: {function}` share results, until a restart. No other service reads or writes these."""
    peer = cluster.peers[0]
    with connect_as(cluster, "web") as web, connect_as_operator(cluster) as operator:
        expect("the streams, while no function is pure", operator.stream("STREAM.NAMES")["streams"] or [], [])
        for name, count in ("rate", 3), ("rival", 1):
            apply(cluster, name, {"shop." + name: {"pure": True}}, count=count)
        connect_as(cluster, "rival").socket.close()  # the last reload, which could otherwise lose the result that is stored below
        wait("the cache", lambda: cache_state(operator), 30)
        wait("all instances", lambda: len({json.loads(operator.request("$SRV.PING.rate").payload or "{}").get("id", "")
                                           for _ in range(50)} - {""}) == 3, 60)
        before = {wait("the first result", lambda: web.request("shop.rate", b"1").payload, 60)}
        wait("that it is stored", lambda: cache_state(operator).get("messages"), 30)
        expect("the results of all instances", collect_runs(web, "shop.rate"), before)
        with connect_as(cluster, "rival") as rival:
            for subject in "$KITH.cache.rate.a", "$KITH.cache.a", GET, GET + ".$KITH.cache.rate.*", GET + ".$KITH.cache.*.*":
                expect(subject, allowed(rival, lambda subject: rival.publish(subject, b""), subject), False)
            for query in {"seq": 1}, {"last_by_subj": "$KITH.cache.rate.*"}, {"next_by_subj": "$KITH.cache.rate.*", "seq": 1}:
                response = rival.request(GET + ".$KITH.cache.rival.a", json.dumps(query).encode())
                expect("the response to %r" % query, response.payload, b"")
        peer.kith("restart", "rate", "--wait", timeout=120)
        wait("the new instances", lambda: web.request("shop.rate", b"0").payload, 60)
        expect("results from before the restart", collect_runs(web, "shop.rate") & before, set())


def main() -> int:
    fetched(["nats-server"], "usr/sbin/nats-server")
    with Cluster(1) as cluster:
        peer = cluster.start("--messages").peers[0]
        text = wait("the bus", lambda: peer.kith("service", "kith-nats", "--file"), 60)
        peer.kith("apply", written(cluster, "bus.yaml", with_program(text, cluster.directory)), "--wait", "--timeout", "120s", timeout=150)
        return story(*on(cluster, replies_survive_a_reload, a_program_replies_after_a_reload, replicas_share_cached_results))


if __name__ == "__main__":
    finish(main)
