"""test_compose_config.py KITH: `kith compose config` gives Docker's model, and refuses bad input with its position.

The models that this file expects are checked against Docker Compose too, if $DOCKER_COMPOSE or the PATH has it."""
import csv
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

KITH = os.path.abspath(sys.argv.pop(1))
ROOT = pathlib.Path(__file__).resolve().parents[3]
DATA = pathlib.Path(os.environ.get("KITH_DATA") or ROOT.parent / "shared/data")
DOCKER = os.environ.get("DOCKER_COMPOSE") or shutil.which("docker-compose")
ENV = {"HOME": "/nonexistent", "OUTER": "outer", "EMPTY": ""}


def run(program, where, args):
    command = [KITH, "compose", "config", "-o", "json", *args] if program == KITH else [program, *args, "config", "--format", "json"]
    return subprocess.run(command, cwd=where, env=ENV, capture_output=True, text=True, timeout=120, check=False)


def ordered(model):
    """Docker expands a port range in the order of strings."""
    for service in model["services"].values():
        service.get("ports", []).sort(key=lambda port: json.dumps(port, sort_keys=True))
    return model


class Case(unittest.TestCase):
    maxDiff = None

    def project(self, files):
        where = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve() / "My App"
        for name, text in ({"compose.yaml": files} if isinstance(files, str) else files).items():
            (where / name).parent.mkdir(parents=True, exist_ok=True)
            (where / name).write_bytes(text if isinstance(text, bytes) else text.encode())
        return where

    def model(self, where, *args, program=KITH):
        done = run(program, where, args)
        self.assertEqual(done.returncode, 0, done.stderr)
        return ordered(json.loads(done.stdout.replace(str(where), "@ROOT@")))

    def load(self, files, *args):
        where = self.project(files)
        model = self.model(where, *args)
        if DOCKER:
            self.assertEqual(model, self.model(where, *args, program=DOCKER))
        return model

    def refused(self, files, *words):
        done = run(KITH, self.project(files), [])
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        for word in words:
            self.assertIn(word, done.stderr)
        return done.stderr


class RealFiles(Case):
    def test_public_projects_equal_dockers_model(self):
        if not DATA.is_dir():
            print(f"no {DATA} (set KITH_DATA)")
            self.skipTest("the reference files are absent")
        with open(DATA / "compose/SOURCES.tsv", encoding="utf-8") as table:
            rows = list(csv.DictReader(table, delimiter="\t"))
        self.assertGreaterEqual(len(rows), 50)
        for row in rows:
            with self.subTest(row["name"]):
                where = (DATA / "compose" / row["name"]).resolve()
                args = [] if (where / "docker-compose.override.yml").exists() else ["-f", row["file"]]
                self.assertEqual(self.model(where, *args), ordered(json.loads((where / "reference.json").read_text())))

    @unittest.skipUnless(DOCKER, "Docker Compose is absent")
    def test_small_projects_equal_dockers_model(self):
        base = ROOT / "test/cluster/stacks/compose_cases"
        cases = [(base, ["-f", f.name]) for f in base.glob("*.yaml")] + [(d, []) for d in base.iterdir() if d.is_dir()]
        self.assertGreaterEqual(len(cases), 45)
        for where, args in cases:
            with self.subTest(f"{where.name} {args}"):
                self.assertEqual(self.model(where, *args), self.model(where, *args, program=DOCKER))

    def test_the_reference_page_is_generated(self):
        page = subprocess.run([KITH, "compose", "keys"], capture_output=True, text=True, check=True).stdout
        self.assertEqual(page, (ROOT / "docs/reference/compose-keys.md").read_text(),
                         "run: kith compose keys > docs/reference/compose-keys.md")


class Specification(Case):
    def test_interpolation(self):
        cases = {"$OUTER/${OUTER}": "outer/outer", "${EMPTY:-a}${EMPTY-b}": "a", "${NO:+a}${EMPTY+b}${EMPTY:+c}": "b",
                 "${NO:-${NO2:-${OUTER}}}!": "outer!", "$$OUTER $ $1": "$$OUTER $$ $$1", '${NO:-{"a":1}}': '{"a":1}',
                 "${COMPOSE_PROJECT_NAME}": "myapp", "[$NO]": "[]", "${NO:-a} ${NO:-b}": "a b"}
        service = {"image": "x", "environment": {f"V{i}": text for i, text in enumerate(cases)}}
        got = self.load(json.dumps({"services": {"a": service}}))["services"]["a"]["environment"]
        self.assertEqual([got[f"V{i}"] for i in range(len(cases))], list(cases.values()))

    def test_env_files(self):
        text = "export A=1\nNO\nOUTER\nC=\"x\\ty\\$A \\q\" # c\nD=a#b #c\nE='a\\'b $A'\nF: ${A}2\nG=\"1\n2\"\nA=3\n"
        wanted = {"A": "3", "OUTER": "outer", "C": "x\ty$$A \\q", "D": "a#b", "E": "a'b $$A", "F": "12", "G": "1\n2"}
        compose = "services: {a: {image: x, env_file: [e, {path: absent, required: false}]}}"
        self.assertEqual(self.load({"compose.yaml": compose, "e": text})["services"]["a"]["environment"], wanted)
        for encoding in ("utf-8-sig", "utf-16"):
            saved = self.project({"compose.yaml": compose.encode(encoding), "e": text.replace("\n", "\r\n").encode(encoding)})
            self.assertEqual(self.model(saved)["services"]["a"]["environment"], wanted)

    def test_short_syntax_and_units(self):
        a = self.load("""
services:
  a:
    image: x
    command: a "b c" 'e\\f' "h\\"i" $$(x y)
    environment: {N: 1.50, O: 010, P: True, Q: , V: yes}
    mem_limit: 1.5g
    stop_grace_period: 90s
    devices: [/dev/a, "/dev/a:/dev/b:r"]
    extra_hosts: ["z:1.1.1.1", "b=[::1]"]
    ulimits: {nofile: 5, nproc: {soft: 1, hard: 2}}
    ports: [80, "8000-8002:83", "[::1]:84:84/UDP", "127.0.0.1::85", {target: 86, published: 87}, "9-10:19-20", 80]
    volumes: [/anon, "vol:/v/:ro,nocopy", "./x:/x:rshared,z", "~/y:/y", {type: tmpfs, target: /t, tmpfs: {size: 1m}}]
    secrets: [s, {source: s, target: t, mode: 0440}]
    healthcheck: {test: foo, interval: 1500ms, timeout: 1h}
    links: ["b:bb"]
  b: {build: ., network_mode: none, labels: [a, b=c]}
volumes: {vol: {external: true}, unused: }
secrets: {s: {file: ./s}}
""")["services"]["a"]
        self.assertEqual(a["command"], ["a", "b c", "e\\f", 'h"i', "$$(x y)"])
        self.assertEqual(a["environment"], {"N": "1.5", "O": "8", "P": "true", "Q": None, "V": "yes"})
        self.assertEqual((a["mem_limit"], a["stop_grace_period"], len(a["ports"])), ("1610612736", "1m30s", 7))

    def test_merging(self):
        a = self.load({"a.yaml": """
services:
  a:
    image: x
    command: [one]
    environment: {A: 1, B: 2, C: 3}
    ports: ["80:80"]
    dns: [1.1.1.1]
    cap_add: [CHOWN]
    volumes: ["/a:/data", "/k:/keep"]
    logging: {driver: local, options: {a: b}}
""", "b.yaml": """
services:
  a:
    command: two
    environment: {B: 4, C: !reset null}
    ports: !override ["81:80"]
    dns: !reset []
    cap_add: [KILL, CHOWN]
    volumes: ["/b:/data"]
    logging: {driver: none}
"""}, "-f", "a.yaml", "-f", "b.yaml")["services"]["a"]
        self.assertEqual((a["command"], a["environment"], a["cap_add"]), (["two"], {"A": "1", "B": "4"}, ["CHOWN", "KILL"]))
        self.assertEqual(([p["published"] for p in a["ports"]], [v["source"] for v in a["volumes"]]), (["81"], ["/b", "/k"]))
        self.assertEqual((a.get("dns"), a["logging"]), (None, {"driver": "none"}))

    def test_an_override_replaces_a_mount_however_its_target_is_spelled(self):
        model = self.load({"compose.yaml": "services: {a: {image: x, volumes: ['/old:/media/']}}",
                           "compose.override.yaml": "services: {a: {volumes: ['/new:/media']}}"})
        self.assertEqual([m["source"] for m in model["services"]["a"]["volumes"]], ["/new"])

    def test_extends_and_include_keep_their_own_directories(self):
        services = self.load({
            "compose.yaml": "include: [inc/c.yaml]\nservices:\n  a: {extends: {file: lib/b.yaml, service: b}, environment: {A: 2}}",
            "lib/b.yaml": "services:\n  c: {image: x, volumes: ['./d:/d']}\n  b: {extends: c, environment: {A: 1, B: 1}}",
            "inc/c.yaml": "services: {i: {image: 'i:${TAG}', volumes: ['./d:/d']}}", "inc/.env": "TAG=7"})["services"]
        self.assertEqual((services["a"]["environment"], services["i"]["image"]), ({"A": "2", "B": "1"}, "i:7"))
        self.assertEqual([services[s]["volumes"][0]["source"] for s in "ai"], ["@ROOT@/lib/d", "@ROOT@/inc/d"])

    def test_names_and_profiles(self):
        files = {"compose.yaml": "name: n${X:-1}\nservices: {a: {image: x}, b: {image: x, profiles: [p]}}", "e": "X=2"}
        for args, name, services in (([], "n1", "a"), (["-p", "q", "--profile", "p"], "q", "ab"), (["--env-file", "e"], "n2", "a")):
            model = self.load(files, *args)
            self.assertEqual((model["name"], "".join(model["services"])), (name, services))


class BadInput(Case):
    def test_errors_have_positions(self):
        for service, *words in (("imagee: x", "compose.yaml:3:5:", "did you mean image?"),
                                ("image: ${TAG:?choose one}", "compose.yaml:3:12: TAG is not set: choose one"),
                                ("image: ${TAG", "${ without }"), ("image: x\n    image: y", ":4:5: duplicate key"),
                                ("image: x\n    ports: ['1-3:1-2']", ":4:13: ports: invalid port"),
                                ("image: x\n    mem_limit: much", "must be a size"), ("image: [", "invalid YAML"),
                                ("image: x\n\tuser: y", "replace this tab"), ("image:\u00a0x\n    user: y", "no-break space"),
                                ("image: x\n    volumes: ['v:/v']", "is not declared"), ("user: x", "it has no image"),
                                ("image: x\n    depends_on: [a]", "cycle"), ("extends: a", "cycle: a -> a")):
            with self.subTest(service):
                self.refused(f"services:\n  a:\n    {service}\n", *words)
        self.refused({"compose.yaml": "include: [b.yaml]", "b.yaml": "include: [compose.yaml]"}, "b.yaml:1:11: include: cycle")
        self.refused({"compose.yaml": b"services:\n  a: {image: \xe9}"}, "compose.yaml:2:", "UTF-8")

    def test_errors_do_not_quote_env_files(self):
        text = self.refused({"compose.yaml": "services: {a: {image: x}}", ".env": "A=1\nB='hunter2\n"}, ".env:2:1: the quote")
        self.assertNotIn("hunter2", text)

    def test_an_unset_variable_is_named(self):
        done = run(KITH, self.project("services: {a: {image: 'x${TAG}'}}"), [])
        self.assertIn("compose.yaml:1:23: the variable TAG is not set", done.stderr)

    def test_expansion_is_bounded(self):
        plain = "services: {a: {image: x}}\n"
        aliases = "x-0: &a0 [x]\n" + "".join(f"x-{i}: &a{i} [{f'*a{i - 1},' * 9}]\n" for i in range(1, 30))
        self.refused(plain + aliases, "expands to more than")
        self.refused({"compose.yaml": plain, ".env": "A=x\n" + "A=$A$A\n" * 64}, "expands to more than")
        self.refused("services: {a: {image: x, ports: [" + "1-65535," * 999 + "]}}", "expands to more than")
        self.refused(plain + "x-a: " + "[" * 100000, "nested too deeply")
        self.refused(plain + "x-a: &a [*a]", "its own alias")
        doubling = {f"{i}.yaml": f"include: [{i + 1}.yaml, {i + 1}.yaml]" for i in range(40)}
        self.refused({"compose.yaml": "include: [0.yaml]", **doubling, "40.yaml": plain}, "more than 1024 Compose files")

    def test_many_variables_all_arrive(self):
        where = self.project({"compose.yaml": "services: {a: {image: x, env_file: e}}",
                              "e": "".join(f"V{i}=${{V0:-x}}\n" for i in range(100000))})
        self.assertEqual(len(self.model(where)["services"]["a"]["environment"]), 100000)


class Import(Case):
    def convert(self, *secrets):
        where = self.project({".env": "PW=hunter2\n", "compose.yaml": """services:
  db: {image: "oci:/nonexistent:db", environment: {PW: $PW, ROLE: db}}
  web: {image: "oci:/nonexistent:web", environment: {PW: $PW, ROLE: web, URL: "sql://$PW"}}
"""})
        return subprocess.run([KITH, "import", "compose", "compose.yaml", *("--secret=" + secret for secret in secrets)],
                              cwd=where, env=ENV, capture_output=True, text=True, timeout=120, check=False)

    def test_secrets_replace_variables(self):
        done = self.convert("PW=password", "URL=url")
        self.assertEqual(done.stdout.count("PW: password"), 2, done)
        self.assertIn("ROLE: web", done.stdout)
        self.assertNotIn("hunter2", done.stdout + done.stderr)
        self.assertNotIn("occurs elsewhere", done.stderr)

    def test_a_remaining_password_is_reported(self):
        self.assertIn("the value of PW also occurs elsewhere", self.convert("PW=password").stderr)

    def test_a_wrong_secret_writes_nothing(self):
        for secret, why in ("PW", "VARIABLE=NAME"), ("TYPO=x", "no service has"), ("ROLE=x", "different values"):
            done = self.convert(secret)
            self.assertIn(why, done.stderr)
            self.assertEqual((done.returncode != 0, done.stdout), (True, ""))


if __name__ == "__main__":
    unittest.main()
