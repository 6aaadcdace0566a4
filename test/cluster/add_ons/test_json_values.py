#!/usr/bin/python3
"""Users' JSON passes unchanged through calls, rules, flags and OFREP. Python's parser judges, with exact decimals."""
import decimal
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.nats import with_program  # noqa: E402
from fetch import fetched  # noqa: E402
from proxied import request  # noqa: E402

NUMBERS = "123456789.12, 1798271590.081953, 0.1234567890123456789012, 18446744073709551615, -9223372036854775809, 1e400, 1e-400"
VALUE = r'{"numbers": [%s], "texts": ["a\u0000b", "\ud800", "\ud83d\ude00"], "\u0000": null}' % NUMBERS
ECHO = """
service: echo
run: {function: [cat]}
functions: {t.echo: {}, t.checked: {input: {type: object, properties: {numbers: {items: {type: number}}, price: {maximum: 123456789.12}}}}}
"""
RULE = """
rule: paid
from: shop.order
key: order
pattern: {first: kind == "placed", then: kind == "paid", within: 1m}
make: {order: first.order, huge: then.value.numbers.5, half: then.value.texts.1, value: then.value}
to: shop.paid
"""


def exact(text):
    return json.loads(text, parse_float=decimal.Decimal)


def written(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def through_calls(cluster):
    """Arguments and results, with and without a schema, and from one call to the next."""
    peer = cluster.peers[0]
    peer.kith("apply", written(cluster, "echo.yaml", ECHO))
    wait("the function", lambda: peer.kith("call", "t.echo", "1"), 60)
    for function in "t.echo", "t.checked":
        expect(function, exact(peer.kith("call", function, VALUE)), exact(VALUE))
    calls = ('{"calls": [{"id": "a", "call": "t.echo", "with": %s}, {"id": "b", "call": "t.checked", "with": {"$result": "a"}}]}'
             % VALUE)
    expect("chained", exact(peer.kith("call", "many", written(cluster, "calls.json", calls))), {"results": {"b": exact(VALUE)}})
    for words in ["t.checked"], ["openapi"]:
        expect_in("a number in a schema", "123456789.12", peer.kith("-o", "json", "functions", *words))
    expect("as YAML", peer.kith("-o", "yaml", "call", "t.echo", '{"at": 1798271590.081953}'), "at: 1798271590.081953\n")


def through_rules(cluster):
    """Ids of 19 digits are different keys, and the fields that a rule copies keep their values."""
    peer = cluster.peers[0]
    wait("a stream", lambda: peer.kith("stream", "new", "SHOP", "shop.order") is not None, 60)
    peer.kith("send", "shop.order", '{"order": 1541815603606036481, "kind": "placed"}')
    peer.kith("send", "shop.order", '{"order": 1541815603606036482, "kind": "paid"}')
    peer.kith("send", "shop.order", '{"order": 1541815603606036481, "kind": "paid", "value": %s}' % VALUE)
    path = written(cluster, "rule.yaml", RULE)
    lines = wait("a result", lambda: [line for line in peer.kith("rule", "test", path, "--since", "10m").splitlines()
                                      if line.startswith("shop.paid ")], 60)
    results = [exact(line.split(" ", 1)[1]) for line in lines]
    expect("results", results, [{"order": 1541815603606036481, "huge": exact("1e400"), "half": "\ud800", "value": exact(VALUE)}])


def through_flags(cluster):
    """Values by the command line and by OFREP, whose context may hold anything."""
    peer = cluster.peers[0]

    def evaluate(flag, context):
        return exact(request(peer.addr + ":5486", "/ofrep/v1/evaluate/flags/" + flag, body=b'{"context": %s}' % context.encode())[2])

    for flag, value in ("limit", "1798271590.081953"), ("table", '{"numbers": [%s]}' % NUMBERS):
        peer.kith("flag", "set", flag, value)
        expect(flag, exact(wait(flag, lambda flag=flag: peer.kith("-o", "json", "flag", "get", flag), 20))["value"], exact(value))
        wait(flag + " in the lookup file", lambda flag=flag: "value" in evaluate(flag, VALUE), 20)
        expect(flag + " by OFREP", evaluate(flag, VALUE).get("value"), exact(value))
    shown = peer.kith("flag", "ls") + peer.kith("flag", "show", "limit")
    expect(shown, " 1798271590.081953" in shown and shown.isascii(), True)
    refusal = peer.kith("flag", "set", "table", r'{"a": "\u0000"}', check=False).stderr
    expect_in(refusal, "NUL character", refusal)
    peer.kith("flag", "set", "limit", "2.5", "users=18446744073709551615")
    wait("the rule", lambda: evaluate("limit", '{"targetingKey": 18446744073709551615}').get("value") == 2.5, 20)
    expect("another user", evaluate("limit", '{"targetingKey": 18446744073709551614}')["value"], exact("1798271590.081953"))


def main():
    fetched(["nats-server"], "usr/sbin/nats-server")
    with Cluster(1) as cluster:
        peer = cluster.start("--messages").peers[0]
        text = wait("the bus", lambda: peer.kith("service", "kith-nats", "--file"), 60)
        peer.kith("apply", written(cluster, "bus.yaml", with_program(text, cluster.folder)), "--wait", "--timeout", "60s", timeout=90)
        return story(*on(cluster, through_calls, through_rules, through_flags))


if __name__ == "__main__":
    finish(main)
