"""Inputs that grow in one dimension, for each fuzz target and each HTTP route. Used by test_cost.py and long_cost.py.

A case is a name, a usual size, and a function from a size to an input. Ten times the usual size is still within the limits.
"""
import glob
import json
import os
import re
import struct
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "scripts/lib"))
from declarations import Declarations  # noqa: E402

WHOLE = "LLVMFuzzerTestOneInput"


def each(n, pattern, between=""):
    """The pattern n times, with a number of fixed width for @, and the number before it for ^."""
    return between.join(pattern.replace("@", "%05d" % (i + 1)).replace("^", "%05d" % i) for i in range(n))


def items(n, pattern):
    return each(n, pattern, ", ")


def brackets(depth):
    return "[" * depth + "a" + "]" * depth


def seed(path):
    with open(os.path.join(ROOT, "test/fuzz/seeds", path), "rb") as file:
        return file.read()


def packed(data):
    """As a string of MessagePack."""
    return b"\xdb" + struct.pack(">I", len(data)) + data


def unknown_fields(n):
    """As a map of MessagePack."""
    return b"\xde" + struct.pack(">H", n) + b"".join(b"\xcd" + struct.pack(">H", 1000 + i) + b"\x01" for i in range(n))


def dns_query(labels, options):
    return (b"\x01" + struct.pack(">6H", 1, 0x100, 1, 0, 0, 1) + b"\x01a" * labels + b"\x03web\x07service\x04kith\0\0\x01\0\x01"
            + b"\0" + struct.pack(">HHIH", 41, 1232, 0, 4 * options) + b"\0\x0c\0\0" * options)


def dns_reply(addresses):
    return (b"\x04" + struct.pack(">6H", 1, 0x8180, 1, addresses, 0, 0) + b"\x01a\0\0\x01\0\x01"
            + b"".join(struct.pack(">3HIHI", 0xC00C, 1, 1, 60, 4, 0x0A000000 + i) for i in range(addresses)))


def wire_struct(name):
    """The two bytes by which fuzz_wire.c chooses a struct."""
    text = "".join(open(path, encoding="utf-8").read() for path in glob.glob(os.path.join(ROOT, "proto/*.toml")))
    names = sorted(re.findall(r'^\[\[(?:struct|message)\]\]\nname = "(\w+)"', text, re.M))
    return struct.pack(">H", names.index(name))


def peer_message(name, payload):
    """For fuzz_peer.c, from the holder of a token."""
    text = "".join(open(path, encoding="utf-8").read() for path in glob.glob(os.path.join(ROOT, "proto/*.toml")))
    return struct.pack(">BHH", 1, int(re.search(r'^name = "%s"\nkind = (\d+)' % name, text, re.M)[1]), len(payload)) + payload


SERVICE = "service: a\ncount: 0\nrun: {exec: [a]}\n"
YAML = [
    ("unknown keys", 100, lambda n: each(n, "k@: v\n")),
    ("items", 100, lambda n: "k: [%s]" % items(n, "v@")),
    ("a plain string", 2000, lambda n: "k: " + "a" * n),
    ("escapes", 1000, lambda n: 'k: "%s"' % ("\\n" * n)),
    ("lines of a block", 300, lambda n: "k: |\n" + "  a\n" * n),
    ("comments", 300, lambda n: "# a\n" * n + "k: v"),
    ("nesting", 1, lambda n: "k: " + ("[" + "a, " * 20) * n + "]" * n),
]
SERVICES = [
    ("variables", 700, lambda n: SERVICE + 'files: {f: "%s"}' % ("${$}" * n)),
    ("unknown variables", 700, lambda n: SERVICE + 'files: {f: "%s"}' % ("${x}" * n)),
    ("env", 12, lambda n: SERVICE + "env: {%s}" % items(n, "K@: v")),
    ("arguments", 25, lambda n: "service: a\ncount: 0\nrun: {exec: [%s]}" % items(n, "a@")),
    ("wants", 6, lambda n: SERVICE + "wants: [%s]" % items(n, "s@")),
    ("ports", 3, lambda n: SERVICE + "ports: {%s}" % items(n, "p@: auto")),
    ("a function's schema", 10,
     lambda n: "service: a\ncount: 0\nrun: {function: [a]}\nfunctions: {a.f: {input: {properties: {%s}}}}" % items(n, "p@: {}")),
    ("services", 30, lambda n: each(n, "---\nservice: s@\ncount: 0\nrun: {exec: [a]}\n")),
    ("a chain of needs", 30, lambda n: each(n, "---\nservice: s@\ncount: 0\nrun: {exec: [a]}\nneeds: [s^]\n")),
    ("a chain of needs, backwards", 30, lambda n: each(n, "---\nservice: s^\ncount: 0\nrun: {exec: [a]}\nneeds: [s@]\n")),
]
ALERTS = [("rules", 25, lambda n: "rules:\n" + each(n, "- {name: r@, when: errors > 5 % for 5m}\n"))]
TEMPLATES = [("placeholders", 60, lambda n: '"%s"' % ("{{text}}" * n)), ("items", 60, lambda n: "[%s]" % items(n, '"v@"')),
             ("a placeholder that is not closed", 600, lambda n: '"' + "{" * n)]
RECEIVERS = [(name, n, lambda n, make=make: json.dumps({"name": "Refused", "webhook": "http://a/", "body": make(n)}))
             for name, n, make in TEMPLATES]
BATCHES = [("commands", 25, lambda n: "commands:\n" + each(n, "- {name: c@, stop: s@}\n")),
           ("a chain", 25, lambda n: "commands:\n- {name: c00000, stop: s}\n" + each(n, "- {name: c@, stop: s@, after: [c^]}\n"))]
FLOWS = [("flows", 6, lambda n: "flows:\n" + each(n, "- {name: f@, when: hung, steps: [{do: restart}]}\n"))]
ROLES = [("roles", 50, lambda n: each(n, "---\nrole: r@\nrules: [{may: see, on: cluster}]\n")),
         ("rules", 25, lambda n: "role: r\nrules: [%s]" % items(n, '{may: see, on: "key:k@"}'))]
FLAGS = [("flags", 50, lambda n: "flags:\n" + each(n, "- {name: f@, value: true}\n")),
         ("users", 20, lambda n: "flags: [{name: f, value: true, rules: [{users: [%s], value: false}]}]" % items(n, "u@"))]
JSON = [
    ("keys", 200, lambda n: "{%s}" % items(n, '"k@": 1')),
    ("items", 200, lambda n: '{"k": [%s]}' % items(n, '"v@"')),
    ("a string", 5000, lambda n: '{"k": "%s"}' % ("a" * n)),
    ("nesting", 150, lambda n: '{"k": ' * n + "1" + "}" * n),
]
REGISTRATION = [("tags", 6, lambda n: '{"Name": "a", "Tags": [%s]}' % items(n, '"t@"')),
                ("meta", 6, lambda n: '{"Name": "a", "Meta": {%s}}' % items(n, '"k@": "v"'))]
TRANSACTION = [("operations", 6, lambda n: "[%s]" % items(n, '{"KV": {"Verb": "set", "Key": "k@", "Value": "b25l"}}'))]
POLICY = [("rules", 25, lambda n: each(n, 'key_prefix "k@" { policy = "read" }\n'))]
BYTES = [("length", 3000, lambda n: "a" * n)]
ONE = "services:\n  a:\n    image: a\n"
COMPOSE = [
    ("services", 20, lambda n: "services:\n" + each(n, "  s@: {image: a}\n")),
    ("a chain of depends_on", 20, lambda n: "services:\n  s00000: {image: a}\n" + each(n, "  s@: {image: a, depends_on: [s^]}\n")),
    ("extends", 20, lambda n: ONE + each(n, "  s@: {extends: a}\n")),
    ("aliases", 20, lambda n: "x-a: &a {image: a}\nservices:\n" + each(n, "  s@: *a\n")),
    ("anchors", 200, lambda n: each(n, "x-@: &a@ v\n") + "x-all: [%s]\n" % items(n, "*a@") + ONE),
    ("environment", 100, lambda n: ONE + "    environment: {%s}" % items(n, "K@: v")),
    ("variables", 500, lambda n: ONE + '    command: ["%s"]' % ("${A}" * n)),
    ("unset variables", 50, lambda n: ONE + "    labels:\n" + each(n, "      k@: ${U@}\n")),
    ("nested defaults", 6, lambda n: ONE + '    command: ["%s"]' % ("${U:-" * n + "a" + "}" * n)),
    ("words of a command", 25, lambda n: ONE + "    command: " + "a " * n),
    ("ports", 6, lambda n: ONE + "    ports: [%s]" % ", ".join('"%d:80"' % (2000 + i) for i in range(n))),
    ("volumes", 20, lambda n: "services:\n%svolumes: {%s}" % (each(n, "  s@: {image: a, volumes: ['v@:/v']}\n"), items(n, "v@: {}"))),
    # On average 1.2 levels, and then the limit of 12.
    ("nested brackets", 1, lambda n: ONE + "".join("x-%d: %s\n" % (k, brackets((12 * (n - 1) + k % 10) // 10)) for k in range(100))),
    ("nesting", 5, lambda n: ONE + each(20, "x-@:\n" + "- " * n + "a\n")),  # twenty, or the state of malloc would decide
]
ENV_FILES = [
    ("lines of an env file", 100, lambda n: ONE + "    env_file: e\n\f" + each(n, "K@=${K^:+v}\n") + "\n" * (n % 2)),
    ("a value of an env file", 1000, lambda n: ONE + '    env_file: e\n\fK="%s"\n\n' % ("\\n" * n)),
]


def prefixed(prefix, cases):
    return [(name, n, lambda n, make=make: prefix + make(n)) for name, n, make in cases]


# Fuzz target: {the function that is counted: its cases}.
PARSERS = {
    "spec": {
        "service_file_read": YAML + SERVICES + [
            ("a crontab", 5, lambda n: 'service: a\nrun: {exec: [a]}\njob: {cron: "%s * * * *"}' % each(n, "1", ","))],
        "alert_file_read": ALERTS,
        "batch_file_read": BATCHES,
        "heal_file_read": FLOWS,
        "config_read": [("seeds", 3, lambda n: "seed: [%s]" % items(n, "h@")), ("tags", 3, lambda n: "tag: {%s}" % items(n, "k@: v"))],
        "scenario_read": [("faults", 20, lambda n: "peers: 3\nuntil: 9s\nfaults:\n" + "- {at: 1s, kind: heal}\n" * n)],
        "residency_file_read": [("rules", 6, lambda n: each(n, "---\nresidency: r@\nmatch: {services: [a]}\nstay: [EU]\n"))],
        "rule_file_read": [("rules", 6, lambda n: each(n, "---\nrule: r@\nfrom: a\nto: b\n"))],
    },
    "access": {
        "role_file_read": ROLES,
        "issuer_file_read": [("claims", 6, lambda n: "issuer: a\nurl: https://id.example\nclient: k\nclaims: [%s]"
                              % items(n, "{claim: g, is: v@, roles: [r]}"))],
        "policy_read": POLICY + JSON,
        "oidc_public_keys": [("keys", 20, lambda n: '{"keys": [%s]}' % items(n, '{"kty": "OKP", "kid": "@", "x": "AQ"}'))],
        "jwt_check": [("keys", 20, lambda n: '{"keys": [%s]}' % items(n, '{"kty": "oct", "kid": "@"}'))],
    },
    "audit": {WHOLE: BYTES + [("lines", 20, lambda n: seed("audit/lines") * n), ("heads", 5, lambda n: seed("audit/head") * n)]},
    "calendar": {"cron_parse": [("a list", 10, lambda n: bytes([2 * n + 8]) + each(n, "1", ",").encode() + b" * * * *")]},
    "cdi": {"cdi_file_read": [("devices", 20, lambda n: "cdiVersion: 0.7.0\nkind: a.com/b\ndevices:\n"
                               + each(n, "- {name: d@, containerEdits: {env: [A=b]}}\n"))]},
    "compose": {WHOLE: COMPOSE, "dotenv_read": ENV_FILES},
    "dns": {WHOLE: [("labels", 10, lambda n: dns_query(n, 0)), ("EDNS options", 100, lambda n: dns_query(0, n))]},
    "container_dns": {WHOLE: [("labels", 10, lambda n: dns_query(n, 0)), ("EDNS options", 100, lambda n: dns_query(0, n))]},
    "dns_upstream": {WHOLE: [("addresses", 50, dns_reply)]},
    "earn": {WHOLE: prefixed("1", JSON[:3])},
    "exchange": {"exchange_begin": [("parameters", 3, lambda n: "\1\x0c/v1/catalog/services?" + each(n, "k@=v", "&"))]
                 + prefixed("\1\x0d/v1/agent/service/register\n", REGISTRATION + JSON[:3])},
    "flags": {WHOLE: FLAGS},
    "frame": {WHOLE: [("unknown fields", 100, lambda n: seed("frame/probe")[:-3] + unknown_fields(n))]},
    "history": {WHOLE: BYTES},
    "http": {WHOLE: [("a path", 700, lambda n: "\0/v1/kv/" + "%61" * (n // 3)),
                     ("parameters", 3, lambda n: "\0/v1/kv/a?" + each(n, "k@=v", "&")),
                     ("a duration", 1, lambda n: "\1" + "1s" * n), ("a filter", 6, lambda n: "\4" + each(n, 'Node == "n@"', " or ")),
                     ("a nested filter", 1, lambda n: "\4" + "(Port == 1 or " * n + "Port == 2" + ")" * n)]
             + prefixed("\2", JSON + REGISTRATION) + prefixed("\3", TRANSACTION)},
    "image": {WHOLE: [("images of an archive", 50, lambda n: "[%s]" % items(n, '{"RepoTags": ["a:@"]}')),
                      ("variants", 50, lambda n: '{"manifests": [{"digest": "$"}]}\f{"manifests": [%s]}' % items(n, '{"platform": {}}')),
                      ("variables", 50, lambda n: '[{"Config": "%%", "Layers": []}]\f{"os": "linux", "architecture": "amd64", '
                       '"config": {"Env": [%s]}}' % items(n, '"K@=v"'))]},
    "dockerfile": {WHOLE: BYTES + [("steps", 50, lambda n: "FROM a\n" + each(n, "ARG A@\nVOLUME /@\nCOPY --exclude=a b c\n") + "RUN a"),
                                   ("stages", 50, lambda n: "FROM a AS s00000\n" + each(n, "FROM s^ AS s@\nCOPY --from=s^ a b\n")),
                                   ("variables", 50, lambda n: each(n, "ARG A@=$A^\n") + "FROM a"),
                                   ("continued lines", 200, lambda n: "FROM a\nRUN " + "--mount=target=/a \\\n" * n + "a"),
                                   ("open here-documents", 100, lambda n: "FROM a\n" + "RUN <<A\n" * n)]},
    "backup": {WHOLE: BYTES + prefixed("sftp:", BYTES) + [("lines", 50, lambda n: "# a comment\nnas key\n" * n)]},
    "lego": {WHOLE: BYTES},
    "wal": {WHOLE: BYTES},
    "traefik_rule": {WHOLE: BYTES + [("alternatives", 12, lambda n: each(n, "Host(`h@.example`)", " || ")),
                                     ("conditions", 30, lambda n: each(n, "PathPrefix(`/a`)", " && "))]},
    "toml": {WHOLE: BYTES + [("keys", 20, lambda n: each(n, "k@ = 'v'", "\n")), ("tables", 20, lambda n: each(n, "[[a.b]]\nk = @", "\n")),
                             ("one line", 8, lambda n: "a = [%s]" % each(n, "@", ", "))]},
    "job": {WHOLE: BYTES + [("headers", 50, lambda n: "A: b\r\n" * n + "\r\n")]},
    "mesh": {WHOLE: BYTES},
    "routes": {WHOLE: BYTES},
    "nats": {WHOLE: [("frames", 50, lambda n: "MSG a 1 3\r\nabc\r\n" * n),
                     ("headers", 50, lambda n: "HMSG a 1 %d %d\r\nNATS/1.0\r\n%s\r\n\r\n" % (12 + 6 * n, 12 + 6 * n, "A: b\r\n" * n))]},
    "network": {WHOLE: BYTES + [("lines", 50, lambda n: "nameserver 192.0.2.1\n" * n),
                                ("domains", 50, lambda n: "search" + each(n, " d@.example"))]},
    "otlp": {WHOLE: BYTES + prefixed("http://a/", BYTES) + [("spans", 20, lambda n: seed("otlp/span") * n),
                                                            ("fields", 200, lambda n: "\x08\x01" * n)]},
    "peer": {"clusters_tell_from_afar": [("messages", 3, lambda n: peer_message("get_services", b"\x80") * n),
                                         ("unknown fields", 10, lambda n: peer_message("get_services", unknown_fields(n)))]},
    "profile": {WHOLE: [("stacks", 50, lambda n: '{"cpu": {%s}}' % items(n, '"t;f@ (a)": 3')),
                        ("frames", 10, lambda n: '{"cpu": {"t%s": 3}}' % each(n, ";f@ (a)"))]},
    "receiver": {WHOLE: prefixed("http://a/\n\na\n", TEMPLATES) + prefixed("http://a/\nContent-Type: text/xml\n<\n", TEMPLATES[:1])
                 + [("an address", 200, lambda n: "a://" + "a" * n + "\n"),
                    ("a header", 400, lambda n: "http://a/\nA: " + "a" * n + "\n")]},
    "remote": {WHOLE: BYTES + [("addresses", 50, lambda n: "address=10.0.0.1/24\n" * n)] + prefixed("info=", JSON[:3])},
    "http_formats": {WHOLE: [("media ranges", 30, lambda n: items(n, "a/@;q=0.5")),
                             ("JSON", 100, lambda n: "{%s}" % items(n, '"@": 1.5')),
                             ("MessagePack", 100, lambda n: b"\xdc" + struct.pack(">H", n) + packed(b"a") * n)]},
    "version_range": {WHOLE: [("alternatives", 50, lambda n: each(n, ">=1@ <2", " || "))]},
    "json_exact": {WHOLE: [("numbers", 100, lambda n: "[%s]" % items(n, "1.@")),
                           ("names", 100, lambda n: "{%s}" % items(n, '"\\ud800@": 1')),
                           ("escapes", 100, lambda n: '"%s"' % ("\\u0000" * n)),
                           ("nesting", 20, lambda n: "[" * n + "0.5" + "]" * n)]},
    "rule_run": {"rule_run_feed": [("messages", 30, lambda n: "Asum(v)\n" + each(n, '{"k": 1, "n": "@", "v": 2, "t": 5}\n'))]},
    "rules": {WHOLE: [("terms", 20, lambda n: each(n, "a", " + ") + '\n{"a": 1}'), ("nesting", 2, lambda n: "(1 + " * n + "1" + ")" * n)]
              + prefixed("k\n", JSON[:3])},
    "schema": {WHOLE: [("properties", 30, lambda n: '{"properties": {%s}}\0[]' % items(n, '"p@": {"type": "string"}')),
                       ("references", 30, lambda n: '{"$defs": {%s}, "allOf": [%s]}\0[]'
                        % (items(n, '"d@": {}'), items(n, '{"$ref": "#/$defs/d@"}'))),
                       ("nesting", 10, lambda n: '{"items": ' * n + "{}" + "}" * n + "\0" + "[" * n + "]" * n),
                       ("an enum", 100, lambda n: '{"enum": [%s]}\0"x"' % items(n, '"v@"')),
                       ("unique items", 100, lambda n: '{"uniqueItems": true}\0[%s]' % items(n, '"v@"'))]},
    "state": {"state_merge": [("records", 20, lambda n: b"\0\0" + b"".join(bytes([0, i % 20, 0]) for i in range(n)))]},
    "topic": {WHOLE: [("words", 1, lambda n: "\0" + "#.a\0" + each(n, "a", "."))] + prefixed("\1", BYTES)},
    "trust": {WHOLE: prefixed("f", BYTES) + [("a certificate", 100, lambda n: b"c" + unknown_fields(n))]},
    "ulid": {WHOLE: BYTES},
    "wire": {WHOLE: [("items", 25, lambda n: wire_struct("why") + b"\x81\x01\xdc" + struct.pack(">H", n) + packed(b"line") * n),
                     ("a string", 50, lambda n: wire_struct("why") + b"\x81\x01\x91" + packed(b"a" * n))]},
}

# What the body of each route is. A route without a body (GET, DELETE) needs no line: its path and query grow.
BODIES = [
    (YAML[:3] + SERVICES, "POST /api/v1/validate"),
    (SERVICES[:3] + SERVICES[7:8], "PUT /api/v1/services, POST /api/v1/what-if"),
    (ALERTS, "PUT /api/v1/rules, POST /api/v1/rules/validate"),
    (RECEIVERS + JSON[:1], "POST /api/v1/receivers"),
    (FLOWS, "PUT /api/v1/flows, POST /api/v1/flows/validate"),
    (ROLES, "PUT /api/v1/roles"),
    (FLAGS, "PUT /api/v1/flags"),
    (BATCHES[:1], "POST /api/v1/batches"),
    ([(name, n, lambda n, make=make: json.dumps({"compose": make(n)})) for name, n, make in COMPOSE[:1]], "POST /api/v1/compose/config"),
    (REGISTRATION + JSON, "PUT /v1/agent/service/register"),
    (TRANSACTION + JSON, "PUT /v1/txn"),
    ([(name, n, lambda n, make=make: json.dumps({"Name": "p", "Rules": make(n)})) for name, n, make in POLICY],
     "PUT /v1/acl/policy, PUT /v1/acl/policy/:"),
    ([("attributes", 200, lambda n: '{"context": {"targetingKey": "u", %s}}' % items(n, '"k@": 1'))] + JSON,
     "POST /ofrep/v1/evaluate/flags, POST /ofrep/v1/evaluate/flags/:"),
    (BYTES, "PUT /v1/kv/*, POST /api/v1/topics/*, PUT /v1/event/fire/:, POST /ui/session, POST /ui/ticket"),
    (JSON, "POST /api/v1/commands, POST /api/v1/login, POST /v1/acl/login, PUT /v1/catalog/register"),
    (JSON[:1], """POST /api/v1/members/:/drain, POST /api/v1/members/:/undrain, POST /api/v1/rebalance, PUT /api/v1/volumes/:,
     POST /api/v1/volumes/:/move, POST /api/v1/volumes/:/replace, POST /api/v1/volumes/:/promote, POST /api/v1/volumes/:/verify,
     POST /api/v1/volumes/:/snapshots, POST /api/v1/volumes/:/snapshots/:/restore,
     POST /api/v1/volumes/:/ack, POST /api/v1/volumes/:/thaw, POST /api/v1/volumes/:/export, POST /api/v1/backups/:/files/restore,
     POST /api/v1/volumes/:/adopt, POST /api/v1/retained/:/restore, POST /api/v1/retained/:/export,
     POST /api/v1/jobs/:/run, POST /api/v1/services/:/move,
     POST /api/v1/services/:/scale, POST /api/v1/services/:/stop, POST /api/v1/services/:/start, POST /api/v1/services/:/restart,
     POST /api/v1/services/:/rollback, POST /api/v1/services/:/check, POST /api/v1/stop, POST /api/v1/instances/:/check,
     POST /api/v1/instances/:/exec,
     POST /api/v1/registrations, PUT /api/v1/registrations/:, PUT /api/v1/registrations/:/health, POST /api/v1/tokens,
     PUT /api/v1/bridges/:/exports, PUT /api/v1/realms/:, POST /api/v1/realms/:/takeover, PUT /api/v1/stacks/:, POST /api/v1/audit/on,
     POST /api/v1/audit/off, POST /api/v1/flags/:/reports, POST /api/v1/commands/:/undo, POST /api/v1/services/:/rename,
     POST /api/v1/registry/collect, POST /api/v1/registry/migrate, POST /api/v1/conflicts/:/undo, POST /api/v1/alerts/:/ack,
     POST /api/v1/certs/retry, POST /api/v1/certs/import, POST /api/v1/https, POST /api/v1/https/dns, PUT /api/v1/telemetry,
     POST /api/v1/firewall, POST /api/v1/receivers/:/test, POST /api/v1/ingress/dns, POST /api/v1/stacks/:/drill,
     POST /api/v1/reboots, POST /api/v1/reboots/window,
     POST /api/v1/ingress, POST /api/v1/images/prune, POST /api/v1/stacks/:/rollback, POST /api/v1/stacks/:/cancel,
     POST /api/v1/stacks/:/variables, POST /api/v1/stacks/:/redeploy, PUT /api/v1/stacks/:/auto-update,
     POST /api/v1/backups/secrets, POST /api/v1/backups/:/run, POST /api/v1/backups/:/restore,
     POST /api/v1/backups/holds, POST /api/v1/backups/:/actions, POST /api/v1/batches/:/cancel,
     PUT /api/v1/eviction, POST /api/v1/stacks/:/restore, POST /api/v1/services/:/restore, POST /api/v1/backups/:/drill,
     POST /api/v1/stacks/:/clone, POST /api/v1/operations/:/cancel,
     POST /api/v1/silences, POST /api/v1/heals/on, POST /api/v1/heals/off, POST /api/v1/figures, POST /api/v1/backup, POST /api/v1/join,
     POST /api/v1/leave, POST /api/v1/voters/reset, PUT /v1/agent/reload, PUT /v1/agent/token/:, PUT /v1/agent/check/update/:,
     PUT /v1/agent/check/register, PUT /v1/agent/maintenance, PUT /v1/agent/service/maintenance/:, PUT /v1/catalog/deregister,
     PUT /v1/agent/leave, PUT /v1/session/create, PUT /v1/session/destroy/:, PUT /v1/session/renew/:, PUT /v1/acl/bootstrap,
     PUT /v1/acl/token, PUT /v1/acl/token/:, PUT /v1/acl/token/:/clone, PUT /v1/acl/role, PUT /v1/acl/role/:, POST /v1/acl/logout,
     POST /v1/query, PUT /v1/query/:"""),
]
BODY_CASES = {route.strip(): cases for cases, names in BODIES for route in names.split(",")}


def fuzz_targets():
    return sorted(os.path.basename(path)[len("fuzz_"):-2] for path in glob.glob(os.path.join(ROOT, "test/fuzz/fuzz_*.c")))


def routes():
    """The first method and the pattern of each route: those declared in proto/, and those in tables."""
    found = [(route.method, route.pattern) for route in Declarations(os.path.join(ROOT, "proto")).routes]
    for path in sorted(glob.glob(os.path.join(ROOT, "src/api/*/*.c"))):
        with open(path, encoding="utf-8") as file:
            found += re.findall(r'\{METHODS?_(\w+)[^,{}]*,\s*ROUTE_\w+,\s*"([^"]+)"', file.read())
    return [("GET" if method == "ALL" else method, pattern) for method, pattern in found]


def as_bytes(data):
    return data if isinstance(data, bytes) else data.encode()
