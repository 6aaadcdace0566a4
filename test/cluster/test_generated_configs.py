#!/usr/bin/python3
"""Seeded service files with awkward strings: each is refused, or works unchanged in every generated configuration.

A real daemon generates the configurations of HAProxy and NATS. config-writer generates those that need running containers.
KITH_SEED selects other files.
"""
import functools
import glob
import ipaddress
import json
import os
import random
import re
import subprocess
import sys
import tomllib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import ROOT, Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.nats import server_program  # noqa: E402
from hosts import Namespaces  # noqa: E402
from proxied import ProxiedCluster, debian_haproxy, newest_haproxy, request  # noqa: E402

FILES, SEED = 2000, int(os.environ.get("KITH_SEED", "1"))
ROUTE_FILES = 400
PIECES = ["%", "%[src]", "%s", "#", " # ", '"', "'", "\\", "\\n", "\\x41", "$", "$HOME", "{", "}", " } ", "\n", "\r\n", "\t", " ", "\x01",
          "\x7f", "\u00e9", "\u00a0", "\u2003", "\u2028", "\U0001f600", ",", ";", "(", ")", "[", "]", "*", ">", "-", "--", ".", "/", ":",
          "=", "if", "unless", "a", "Z", "0"]
URL_PIECES = list("%$&'()*+,;=:@~!a") + ["%20", "$HOME"]
REGEX_PIECES = list("a.'\",# %|^$*?-]}") + ["(a)", "(?:b|c)", "[^/']", "[.]", "[a-", "\\'", "\\\\", "\\d", "\\)", "{2,3}", "(?i)", "\\1"]
KEYWORDS = ["if", "unless", "or", "global", "defaults", "frontend", "from", "true", "0", "1", "123", "http", "none", "cache", "here"]

# Fields of a service whose text reaches a configuration: some accepted file must set each field in and below them.
GENERATED = {"name", "argv", "env", "mesh", "bus", "network", "container", "functions"}
# The others are numbers, checked names, or are not written into one.
NOT_GENERATED = set("""
count every_host ports needs wants on_loss check startup liveness resources strategy partition restart stop secrets on_change tags
meta user folder data data_wait_ms min_up_ms rollback_ms limits sla on_exit before_start before_stop require prefer over apart
follow_traffic
affinity artifact priority files abroad scale job stack depends_on sealed own_user order parallelism foreign_needs backup copies logs
disposable_files handlers
""".split())
# Fields that no file sets here. The peer or the runner fills them in or resolves them first, or they are checked names and numbers.
EXEMPT = set("""
container.digest container.listens container.port container.inside container.in_stack container.attached container.groups
network.service network.confined bus.original
container.architectures container.login container.hardened_default
mesh.aborts_by_default mesh.route_secrets mesh.key mesh.nonce mesh.value
mesh.author mesh.certificate mesh.more_names mesh.name_claim mesh.path_claim mesh.tag_only network.claimed_ms
functions.about functions.idempotent functions.input functions.input_type functions.output functions.output_type functions.pure
""".split())
EXEMPT |= {"container.before_stop_user", "container.before_stop_workdir"}  # they take the path of `kith exec`, not the configuration

BASE = """
service: other
count: 0
run: {exec: [/bin/true]}
ports: {p: auto}
mesh: http
---
service: kith-nats
run: {exec: [/bin/sh, -c, "exec sleep 100000"]}
ports: {mqtt: auto}
files: {accounts.conf: "${messages.accounts}"}
"""


class Writer(random.Random):
    """Makes service files, as Python values."""

    def awkward(self, most, pieces=PIECES):
        if self.random() < 0.05:
            piece = self.choice(pieces)
            return piece * (most // len(piece.encode()))
        return "".join(self.choices(pieces, k=self.randint(1, 6))).replace("${", "$ {")

    def mostly(self, usual, most):
        """Usually one of the valid values."""
        return self.awkward(most) if self.random() < 0.08 else self.choice(usual)

    def some(self, chance, **makers):
        return {key: make() for key, make in makers.items() if self.random() < chance}

    def several(self, make, most):
        return [make() for _ in range(most if self.random() < 0.02 else self.randint(1, 2))]

    def flags(self, *names):
        return self.some(0.3, **{name: lambda: True for name in names})

    def label(self, number):
        if number < 4 * len(KEYWORDS) and number % 4 == 0:
            return KEYWORDS[number // 4]
        return ("s%d-" % number).ljust(self.choice([8, 33, 63]), "x")

    def fallback(self):
        if self.random() < 0.1:
            return "other"
        answer = self.some(0.8, text=lambda: self.awkward(4096), type=lambda: self.mostly(['a/b; c="%s#\\$x"', "text/html\n", "if"], 64))
        if self.random() < 0.02:
            return {**answer, "stale": self.choice(["1s", "24h"])}
        return {**answer, "status": self.choice([200, 204, 205, 299, 304, 404, 503, 599] * 4 + [199, 600])}

    def canary_tag(self):
        """Never the name of a service, because the peer would also validate that service's kind of mesh."""
        tag = self.awkward(64)
        return tag + "x" if tag in KEYWORDS else tag

    def mesh(self, number):
        if self.random() < 0.1:
            return {"mesh": "tcp",
                    **self.some(0.5, balance=lambda: "hash", traffic=lambda: {self.canary_tag(): "50 %"}, allow=lambda: ["if"])}
        token = lambda: self.mostly(["X-User", "-", ".", "if", "_" * 64], 64)  # noqa: E731
        host = self.mostly(["n%d.example", "N%d.Example.", "-i%d", "%d", "n%d" + ".abcdefghi" * 24], 255).replace("%d", str(number))
        path = "/" + self.awkward(254, PIECES if self.random() < 0.1 else list("%$&'()*+,;=:@~!/.a") + ["%20", "$HOME"])
        keys = {"mesh": self.choice(["http", "http", {"http": "p"}, "grpc", "https"]), "fallback": self.fallback(),
                "ingress": {"host": host, **self.some(0.6, path=lambda: path)}}
        keys.update(self.some(0.15, allow=lambda: self.sample(KEYWORDS, self.randint(1, 3)), shed_load=lambda: True,
                              balance=lambda: self.choice(["hash", "weighted", {"header": token()}, {"cookie": token()}]),
                              sticky=lambda: {"cookie": token(), "secure": True, "same_site": "none", "max_age": "1s"},
                              client_close=lambda: self.choice(["abort", "finish"]), duplex=lambda: True,
                              answer_timeout=lambda: self.choice(["1ms", "24h", "24h", "25h"])))
        if self.random() < 0.1:
            keys.update(traffic={self.canary_tag(): self.choice(["0.0001 %", "100 %"])}, promote="1s", require_tls=True)
        return keys

    def routes(self, number):
        """The first route redirects with a header, the second has a maintenance page, and the third has the other keys."""
        line = lambda most: self.awkward(most, PIECES if self.random() < 0.1 else [p for p in PIECES if p.isprintable()])  # noqa: E731
        path = lambda: "/" + self.awkward(200, URL_PIECES)  # noqa: E731
        name = lambda: self.mostly(["X-User", ".", "if", "unless", "_" * 64], 64)  # noqa: E731
        regex = lambda: {"regex": self.awkward(512, REGEX_PIECES), "replacement": path().replace("$", "$0")}  # noqa: E731
        others = self.some(
            0.25, port=lambda: "if", protocol=lambda: self.choice(["http", "grpc"]),
            redirect=lambda: self.choice([False, 301]), compress=lambda: True, access_log=lambda: True,
            allow_from=lambda: self.several(lambda: self.mostly(["0.0.0.0/0", "::/0", "::ffff:10.0.0.1", "10.0.0.1/08"], 64), 256),
            rate_limit=lambda: {"requests": 10 ** 6, "per": self.choice(["1ms", "24h"]), "burst": self.choice([1, 10 ** 6])},
            basic_auth=lambda: {"secret": "users", "realm": line(128), "user_header": name(), "remove_header": True},
            forward_auth=lambda: {"service": "other", "port": "p", "path": path(), "copy_headers": self.several(name, 32),
                                  "copy_cookies": self.several(name, 16)},
            cors=lambda: {"origins": self.several(lambda: "app://" + self.awkward(200, list("%$&'();=:@~!a")) + "a", 32), "max_age": "1s",
                          "origin_regex": regex()["regex"], "methods": ["if", "*"], "headers": self.several(name, 64), "credentials": True,
                          "expose_headers": self.several(name, 64)},
            redirect_to=lambda: self.choice([regex, lambda: [regex(), regex()]])(),
            replace_path=lambda: self.choice([regex, path])(), strip_prefix=lambda: self.several(path, 8),
            add_prefix=path, request_headers=lambda: {name(): self.choice(["", line(4096)])})
        return {"service": ("r%d-" % number).ljust(self.choice([8, 63]), "x"), "count": 0, "run": {"exec": ["/bin/true"]},
                "ports": {"p": "auto", "if": "auto"}, "mesh": {"http": "p"}, "ingress": [
                    {"host": "r%d.example" % number, "path": path(), "match": self.choice(["subtree", "prefix", "exact"]),
                     "redirect_to": {"url": "https://example.org" + path(), "keep_path": True, "status": 303},
                     "response_headers": {"X-Text": "<%s>" % line(4000)}},
                    {"host": "m%d.example" % number, "maintenance": {"enabled": True, "page": self.awkward(16384)}},
                    {"host": "o%d.example" % number, "path": path(), **others}]}

    def bus(self, _number):
        word = lambda most: self.awkward(most, PIECES if self.random() < 0.1 else list("%#'${},;()[]:=a\u00e9\u00a0\u2003"))  # noqa: E731
        subject = lambda: "a" + word(100) + self.choice(["", ".*", ".>"])  # noqa: E731
        lists = self.some(0.6, publish=lambda: self.several(subject, 16), subscribe=lambda: self.several(subject, 16))
        others = self.some(0.1, streams=lambda: self.several(lambda: "S" + word(60), 16), shared=lambda: True, http=lambda: True)
        return {"messages": {**lists, **others},
                **self.some(0.2, functions=lambda: {"f." + word(100): {}})}

    def network(self):
        name = lambda: self.mostly(["db", "a_b.example", "-"], 63)  # noqa: E731
        port = lambda: self.choice([1, 53, 65535, self.randint(1, 65535)])  # noqa: E731
        publish = lambda: self.mostly(["%d:%d" % (port(), port()), "10.9.8.7:%d:1/udp" % port(),  # noqa: E731
                                       "0.0.0.0:%d:80" % port(), "80",
                                       "65000-65535:1-536", "255.255.255.255:%d:65535" % port()], 32)
        keys = self.some(0.3, networks=lambda: {name(): {"aliases": [name()], **self.flags("internal", "external")}},
                         links=lambda: {name(): "other"},
                         dns=lambda: self.several(lambda: self.mostly(["192.0.2.1", "2001:db8::1"] * 5 + ["a:b", "1.2.3"], 64), 8),
                         dns_search=lambda: self.several(name, 32), dns_options=lambda: [self.mostly(["ndots:2", "edns0"], 64)])
        return {**keys, "ipv6": len(keys) % 2 == 0, "publish": [publish(), {"ports": publish(), "local": True}]}

    def path(self):
        return "/x" + self.awkward(200)

    def mount(self):
        name, blob = self.mostly(["data", "a_b.c"], 64), self.mostly(["0" * 64], 64)
        owner = self.some(0.5, uid=lambda: 2 ** 32 - 2, gid=lambda: 1, mode=lambda: "0777")
        below = self.some(0.5, subpath=lambda: self.path()[1:])
        if self.random() < 0.15:
            return {"tmpfs": self.path(), "options": "size=" + self.awkward(100)}
        return {"at": self.path(), **self.flags("read_only"), **self.choice([
            {"host": self.path(), "options": self.mostly(["nosuid"], 20), **self.flags("must_exist")},
            {"device": self.awkward(200), "type": self.awkward(64), "options": self.awkward(200)},
            {"volume": name, **below, **self.flags("no_copy"), **self.some(0.3, seed=lambda: blob, size=lambda: "1GiB")},
            {"slot": name, **below}, {"content": blob, **below, **owner}, {"secret": self.mostly(["key"], 63), **owner}])}

    def device(self):
        return {"host": self.path(), "access": self.mostly(["r", "rwm"], 3), **self.some(0.5, at=self.path)}

    def container(self, _number):
        path = self.path
        run = self.some(0.4, args=lambda: self.several(lambda: self.awkward(1000), 32), workdir=lambda: self.mostly([path()], 200),
                        hosts=lambda: {self.mostly(["db", "%s\\$"], 64): self.mostly(["192.0.2.7", "[2001:db8::7]:80"], 64)})
        settings = self.some(
            0.12, hostname=lambda: self.mostly(["h" * 64], 64), domainname=lambda: self.mostly(["a.b"], 64), init=lambda: False,
            shm_size=lambda: self.choice(["1", "1024TiB"]), sysctls=lambda: {"net." + self.awkward(50): self.awkward(100)},
            cap_add=lambda: [self.mostly(["NET_ADMIN"], 32)], cap_drop=lambda: ["ALL"], oom_score_adj=lambda: self.choice([-1000, 1000]),
            devices=lambda: self.several(self.device, 8),
            ulimits=lambda: {self.mostly(["nofile", "core"], 16): {"soft": 1, "hard": self.choice([-1, 2 ** 63 - 1])}})
        settings.update(self.flags("read_only", "no_new_privileges", "unconfined", "privileged", "host_pid", "host_ipc", "tty",
                                   "stdin_open"))
        settings.update(hardened=len(settings) % 2 == 0, no_apparmor=len(settings) % 3 == 0)
        return {"run": {"image": "oci:/none:x", **run}, "container": settings, "network": self.network(),
                **self.some(0.4, env=lambda: {"V": self.awkward(1000)}, mounts=lambda: [self.mount()]),
                **self.some(0.2, volumes=lambda: [self.choice([{"data": path()}, {"host": path(), "at": path()}])])}

    def service(self, number):
        kind = (self.mesh, self.container, self.mesh if number % 8 == 2 else self.bus, self.container)[number % 4]
        return {"service": self.label(number), "count": 0, "run": {"exec": ["/bin/true"]},
                "ports": {"p": 80 if kind == self.container else "auto"},
                **kind(number)}


def as_yaml(service):
    """JSON, with the escape for wide characters that YAML has."""
    return re.sub("[^ -~]", lambda m: "\\U%08x" % ord(m.group()), json.dumps(service, ensure_ascii=False))


def run(*words):
    done = subprocess.run(words, capture_output=True, text=True, errors="replace", check=False, timeout=600)
    if done.returncode != 0:
        raise Failed("%s: exit status %d: %s" % (words[0], done.returncode, (done.stderr + done.stdout)[:1500]))
    return done.stdout


def accepted(lab, key):
    found = [(service, result) for service, result in lab.accepted if key in service]
    expect("more than 100 accepted files with " + key, len(found) > 100, True)
    return found


def files_are_validated(lab):
    """Each file is refused or accepted, and the peer accepts what validation accepts."""
    writer = Writer(SEED)
    services = [writer.service(n) for n in range(FILES)] + [writer.routes(n) for n in range(ROUTE_FILES)]
    paths = [lab.write("%d.yaml" % n, as_yaml(service)) for n, service in enumerate(services)]
    results = run(lab.program("test/config-writer"), os.path.join(lab.folder, "ruleset"), *paths).splitlines()
    lab.accepted = [(s, r) for s, r in zip(services, map(json.loads, results), strict=True) if "refused" not in r]
    print("seed %d: %d of %d files are accepted" % (SEED, len(lab.accepted), len(services)))
    lab.peers[0].kith("ingress", "set", "--hosts", "none")
    users = "".join("u%s:$1$salt$%s\n" % (piece, "a" * 22) for piece in PIECES if piece.isprintable() and piece != ":")
    lab.peers[0].kith("secret", "set", "users", lab.write("users", users))
    lab.apply(BASE)
    shared = [as_yaml(s) for s, _ in lab.accepted if "container" not in s]
    for at in range(0, len(shared), 100):
        lab.apply("\n---\n".join(shared[at:at + 100]))


def every_field_is_covered(lab):
    """A new field of a service needs a case here, or an entry in the lists of those that reach no configuration."""
    structs = {}
    for path in glob.glob(os.path.join(ROOT, "proto", "*.toml")):
        with open(path, "rb") as file:
            structs.update({s["name"]: s["fields"] for s in tomllib.load(file).get("struct", [])})

    def below(field):
        inner = field["type"].partition("struct:")[2]
        return [field["name"]] + [name for f in (structs[inner] if inner and inner != "pair" else []) for name in below(f)]

    top = structs["service_spec"]
    expect("fields in neither list", sorted({f["name"] for f in top} - GENERATED - NOT_GENERATED), [])
    wanted = {"%s.%s" % (f["name"], name) for f in top if f["name"] in GENERATED for name in below(f)}
    expect("fields without a case", sorted(wanted - EXEMPT - {name for _, r in lab.accepted for name in r["fields"]}), [])


def mounts_hold_the_text(service, config):
    written = [(m["destination"], m["source"], m["type"], ",".join(m["options"])) for m in config["mounts"]]
    asked = [(m.get("at", m.get("tmpfs")), m.get("host", m.get("device", "")), m.get("type", "bind"), m.get("options", ""))
             for m in service.get("mounts", [])]
    asked += [(v.get("at", v.get("data")), v.get("host", ""), "bind", "rbind") for v in service.get("volumes", [])]
    for at, source, kind, options in asked:
        expect_in("the mount %r in %r" % (at, written), (at, source, kind, options.removesuffix(",")), written)
    devices, linux = service["container"].get("devices", []), config["linux"]
    expect("devices", [d["path"] for d in linux["devices"]], [d.get("at", d["host"]) for d in devices])
    if not service["container"].get("privileged"):
        expect("access", [d["access"] for d in linux["resources"]["devices"][1:]], [d["access"] for d in devices])


def container_files_hold_the_text(lab):
    """config.json is JSON with the text unchanged; hosts and resolv.conf have exactly the lines that were asked for."""
    for service, result in accepted(lab, "container"):
        config, asked, network = json.loads(result["config"]), service["run"], service["network"]
        process, sysctls = config["process"], service["container"].get("sysctls", {})
        expect("args", process["args"][2:], ["/program", *asked.get("args", [])])
        expect("cwd", process["cwd"], asked.get("workdir", "/"))
        expect("env", [v[2:] for v in process["env"] if v.startswith("V=")], list(service.get("env", {}).values()))
        expect("hostname", config["hostname"], service["container"].get("hostname", ""))
        expect("sysctls", {name: config["linux"]["sysctl"].get(name) for name in sysctls}, sysctls)
        mounts_hold_the_text(service, config)
        for name in asked.get("hosts", {}):
            expect("names in hosts", {line.split(" ", 1)[1] for line in result["hosts"].split("\n")[:-1]} - {name}, set())
            expect_not_in("comments in hosts", "#", result["hosts"])
        search = [domain for domain in network.get("dns_search", []) if domain != "."]
        lines = [["nameserver", str(ipaddress.ip_address(server))] for server in network.get("dns", [])]
        lines += [[key, *words] for key, words in (("search", search), ("options", network.get("dns_options"))) if words]
        expect("resolv.conf", [line.split() for line in re.sub("[#;].*", "", result["resolver"]).splitlines()], lines)


def nft_accepts_the_ports(lab):
    """nft accepts the table with all published ports."""
    path = os.path.join(lab.folder, "ruleset")
    with open(path, encoding="utf-8") as file:
        expect("many ports", file.read().count(": goto ") > 100, True)
    run(*lab.hosts.command(1, ["nft", "-c", "-f", path]))


def accounts(lab):
    for path in glob.glob(os.path.join(lab.peers[0].data, "**", "accounts.conf"), recursive=True):
        with open(path, encoding="utf-8", newline="") as file:
            return file.read()
    return ""


def nats_accepts_the_accounts(lab):
    """nats-server accepts the accounts. A service is in them with its subjects, or `kith why` explains its absence."""
    users = [s for s, _ in accepted(lab, "messages")]
    large = [{"service": "large%d" % n, "count": 0, "run": {"exec": ["/bin/true"]},
              "messages": {"streams": [("S%d" % k).ljust(64, "x") for k in range(16)]}} for n in range(8)]
    lab.apply("\n---\n".join(map(as_yaml, large + [{**large[0], "service": "last", "messages": {}}])))
    text = wait("the accounts", lambda: '"_INBOX.last.>"' in accounts(lab) and accounts(lab), 120)
    run(server_program(lab.folder), "-t", "-c", lab.write("nats.conf", text))
    absent = [s for s in users + large if '"_INBOX.%s.>"' % s["service"] not in text]
    expect("some do not fit, and only those with streams", {"streams" in s["messages"] for s in absent}, {True})
    for service in absent:
        expect_in("the reason", "no access to the message bus", lab.peers[0].kith("why", service["service"]))
    for service in (s for s in users if s not in absent):
        for subject in service["messages"].get("publish", []) + service["messages"].get("subscribe", []):
            expect_in("the subject %r" % subject, '"%s"' % subject, text)


def routed(peer, route):
    """None while HAProxy has only the first batches of the services."""
    response = request(peer.addr, route.get("path", "/"), [("Host", route["host"])])
    return None if response[2] == b"nothing is here" else response


def routes_return_the_text(lab, peer):
    services = [s for s, _ in lab.accepted if isinstance(s.get("ingress"), list)]
    expect("more than 100 accepted files with routes", len(services) > 100, True)
    for service in services:
        redirect, maintenance, _ = service["ingress"]
        status, headers, _ = wait("the route %r" % redirect, functools.partial(routed, peer, redirect), 180)
        expect("the redirect", (status, headers["Location"]), (303, redirect["redirect_to"]["url"] + redirect["path"]))
        expect("the header", headers["X-Text"].encode("latin-1"), redirect["response_headers"]["X-Text"].encode())
        page = wait("the maintenance page", functools.partial(routed, peer, maintenance), 180)[2]
        expect("the page", page, maintenance["maintenance"]["page"].encode())


def haproxy_returns_the_text(lab):
    """A running HAProxy routes each name and path, and returns each fallback unchanged."""
    peer = lab.peers[0]
    peer.kith("ingress", "set", "--hosts", "all", "--trusted-proxies", "192.0.2.0/24,2001:db8::1")
    with lab.inside(peer):
        for service, _ in accepted(lab, "fallback"):
            route, answer = service["ingress"], service["fallback"]
            what = "%s with %r" % (route, answer)
            status, headers, body = wait("the route " + what, functools.partial(routed, peer, route), 180)
            expect("the status of " + what, status, 503 if answer == "other" else answer.get("status", 503))
            if answer != "other" and "text" in answer and status not in (204, 304):
                expect("the text of " + what, body, answer["text"].encode())
                expect("the type of " + what, headers["Content-Type"].encode("latin-1"),
                       answer.get("type", "text/plain").strip(" \t\r\n").encode())
        routes_return_the_text(lab, peer)
    with open(peer.log, encoding="utf-8", errors="replace") as log:
        expect("complaints", [line for line in log if any(s in line for s in ("HAProxy reports", "is excluded", "is disabled"))], [])


def check_with(lab, program):
    run(program, "-c", "-f", os.path.join(lab.peers[0].data, "mesh", "haproxy.cfg"))


def debians_haproxy_accepts_it(lab):
    """`haproxy -c` of Debian's version accepts the configuration."""
    check_with(lab, debian_haproxy())


def the_newest_haproxy_accepts_it(lab):
    """So does the newest version."""
    check_with(lab, newest_haproxy())


def main():
    with Namespaces(1, "10.84.21") as hosts, ProxiedCluster(hosts) as lab:
        lab.accepted = []
        lab.start().wait_alive(60)
        return story(*on(lab, files_are_validated, every_field_is_covered, container_files_hold_the_text, nft_accepts_the_ports,
                         nats_accepts_the_accounts, haproxy_returns_the_text, debians_haproxy_accepts_it, the_newest_haproxy_accepts_it))


if __name__ == "__main__":
    finish(main)
