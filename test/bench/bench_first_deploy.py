"""Three bare Debian servers become a site with PostgreSQL and a certificate, by the commands of the README."""
import http.client
import json
import os
import pathlib
import time

import app_images
from bench_rows import Rows
from cluster import ROOT, expect, wait
from debian_hosts import DebianHosts, run
from drivers.pebble import Pebble
from images import Registry
from networked import inside, socket_in

SECONDS_MAX = 30
NAME = "notes.example"
APPLICATION = '''import contextlib, flask, psycopg2
app = flask.Flask(__name__)
@app.get("/")
def index():
    with contextlib.closing(psycopg2.connect(host="db", user="postgres", password="secret")) as db, db.cursor() as cursor:
        cursor.execute("select 6 * 7")
        return str(cursor.fetchone()[0])
'''
DOCKERFILE = 'FROM localhost/python\nCOPY app.py /\nCMD ["python3", "-m", "gunicorn", "--chdir", "/", "-b", "0.0.0.0:8000", "app:app"]\n'
PROJECT = {"services": {"web": {"build": ".", "expose": [8000], "depends_on": {"db": {"condition": "service_healthy"}},
                                "deploy": {"replicas": 2}, "x-kith": {"ingress": NAME}},
                        "db": {"image": "${REGISTRY}/postgres", "environment": {"POSTGRES_PASSWORD": "secret"},
                               "volumes": ["rows:/var/lib/postgresql/data"],
                               "healthcheck": {"test": ["CMD", "pg_isready", "-h", "127.0.0.1"], "interval": "1s"}}},
           "volumes": {"rows": {}}}


def package() -> str:
    return os.environ.get("KITH_PACKAGE") or next(
        line for line in run(os.path.join(ROOT, "scripts/package")).split() if os.path.basename(line).startswith("kith_"))


def build_project(lab: DebianHosts, layout: str) -> tuple[str, float]:
    """Fills the builder's cache, because the build is not Kith's time. Returns the directory, and the seconds of a cached build."""
    project, storage = lab.directory / "notes", lab.directory / "storage.conf"
    project.mkdir()
    for name, text in {"app.py": APPLICATION, "Dockerfile": DOCKERFILE, "compose.yaml": json.dumps(PROJECT)}.items():
        pathlib.Path(project, name).write_text(text, encoding="utf-8")
    storage.write_text('[storage]\ndriver = "overlay"\ngraphroot = "{0}/graph"\nrunroot = "{0}/graph-run"\n'
                       '[storage.options.overlay]\nskip_mount_home = "true"\n'.format(lab.directory), encoding="utf-8")
    lab.environment.update(CONTAINERS_STORAGE_CONF=str(storage), KITH_BUILDER="buildah", BUILDAH_ISOLATION="chroot")
    run("buildah", "tag", run("buildah", "pull", "-q", "oci:%s:python" % layout, env=lab.environment).strip(), "localhost/python",
        env=lab.environment)
    build = ["buildah", "build", "--layers", "--format=docker", str(project)]
    run(*build, env=lab.environment)
    begin = time.monotonic()
    run(*build, env=lab.environment)
    return str(project), time.monotonic() - begin


def start_registry(lab: DebianHosts, ca: Pebble, layout: str) -> Registry:
    """With PostgreSQL's image, next to the CA."""
    with inside(ca.place):
        registry = Registry(str(lab.directory), ca.address + ":5000")
        registry.push(layout, "postgres", "postgres")
    settings = '[[registry]]\nlocation = "%s"\ninsecure = true\n' % registry.addr
    (lab.directory / "registries.conf").write_text(settings, encoding="utf-8")
    lab.environment.update(CONTAINERS_REGISTRIES_CONF=str(lab.directory / "registries.conf"), REGISTRY=registry.addr)
    for host in lab.hosts:
        host.do("mkdir -p /etc/containers/registries.conf.d && cat >/etc/containers/registries.conf.d/lab.conf", settings)
    return registry


def page(ca: Pebble, address: str) -> bytes:
    """Empty unless the certificate is valid."""
    with socket_in(ca.place) as plain:
        try:
            plain.connect((address, 443))
            connection = http.client.HTTPConnection(NAME)
            with ca.trust.wrap_socket(plain, server_hostname=NAME) as connection.sock:
                connection.request("GET", "/")
                return connection.getresponse().read()
        except OSError:
            return b""


def first_deploy(rows: Rows, _rounds: int) -> None:
    """One round: apt takes most of a minute."""
    layout, case = app_images.layout("python", "postgres"), "bare hosts"
    with DebianHosts(package(), ["bookworm"] * 3) as lab, \
            Pebble("/run/netns/" + lab.network.name(lab.laptop), lab.network.address(lab.laptop), str(lab.directory)) as ca:
        project, build_seconds = build_project(lab, layout)
        registry = start_registry(lab, ca, layout)
        ca.resolve(NAME, *(host.address for host in lab.hosts))
        for host in lab.hosts:
            host.do("echo nameserver %s >/etc/resolv.conf" % ca.address)
        setup = json.loads(lab.kith("setup", "-o", "json", "--package", lab.package, "root@a", "root@b", "root@c"))
        seconds = {"kith setup": setup["seconds"] - setup["apt_seconds"]}
        steps = {"kith certs enable": lambda: lab.kith(*ca.enable_words()),
                 "kith deploy": lambda: lab.kith("deploy", cwd=project),
                 "until all serve HTTPS": lambda: wait("the site", lambda: all(page(ca, h.address) == b"42" for h in lab.hosts), 120)}
        for name, step in steps.items():
            begin = time.monotonic()
            step()
            seconds[name] = time.monotonic() - begin
        seconds["kith deploy"] -= build_seconds
        expect("the orders", ca.order_counts(), {NAME: 1})
        registry.stop()
    rows.add(case, "Kith's share, until three hosts serve HTTPS", "s", sum(seconds.values()), SECONDS_MAX)
    for name, took in seconds.items():
        rows.add(case, "of that, " + name, "s", took)
    rows.add(case, "apt", "s", setup["apt_seconds"])
    rows.add(case, "the cached build", "s", build_seconds)
