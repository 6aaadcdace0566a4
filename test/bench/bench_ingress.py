"""HTTPS through the ingress beside Traefik, with the same routes, certificate and nginx. The two take turns in each round."""
import argparse
import json
import pathlib
import re
import subprocess
from typing import Any

import procfs
from bench_proxy import NGINX
from bench_rows import Rows
from cluster import Failed, wait
from drivers.traefik import VERSION, start_traefik
from fetch import fetched, for_services
from networked import NetworkedCluster, run_in
from proxied import provide_haproxy

SITES = ["site%d.shop.example" % n for n in range(10)]
KITH_PORT, TRAEFIK_PORT = 443, 8443
CONNECTIONS, SECONDS = 64, 5
PATHS = {"plain route": "/", "middlewares": "/api/orders"}
SPEEDUP, MEMORY = 1.5, 0.5
LAN, HEADERS = ["10.0.0.0/8"], {"X-Frame-Options": "DENY"}


def deploy_on_kith(lab: Any, pem: str) -> str:
    """Returns the URL of nginx."""
    route = {"host": SITES, "certificate": "tls"}
    nginx = for_services(fetched(["nginx"], "usr/sbin/nginx"), lab.folder)
    lab.peers[0].kith("secret", "set", "tls", pem)
    lab.apply(json.dumps({
        "service": "web", "run": {"exec": [nginx, "-p", ".", "-c", "nginx.conf"]}, "ports": {"http": "auto"},
        "files": {"nginx.conf": NGINX}, "check": {"http": "/"},
        "ingress": [route, {**route, "path": "/api", "allow_from": LAN, "strip_prefix": "/api", "response_headers": HEADERS}]}))
    lab.wait_healthy(60)
    return str("http://%(addr)s:%(port)d" % lab.peers[0].ask("endpoints", "web")[0])


def configure_traefik(lab: Any, pem: str, backend: str) -> list[str]:
    hosts = " || ".join("Host(`%s`)" % site for site in SITES)
    middlewares = {"lan": {"ipAllowList": {"sourceRange": LAN}}, "strip": {"stripPrefix": {"prefixes": ["/api"]}},
                   "headers": {"headers": {"customResponseHeaders": HEADERS}}}
    routers = {"plain": {"rule": hosts, "service": "web", "tls": {}},
               "api": {"rule": "(%s) && PathPrefix(`/api`)" % hosts, "service": "web", "tls": {}, "middlewares": list(middlewares)}}
    path = pathlib.Path(lab.folder, "routes.yaml")
    path.write_text(json.dumps({
        "http": {"routers": routers, "middlewares": middlewares, "services": {"web": {"loadBalancer": {"servers": [{"url": backend}]}}}},
        "tls": {"certificates": [{"certFile": pem, "keyFile": pem}]}}, indent=1))
    return ["--entrypoints.websecure.address=:%d" % TRAEFIK_PORT, "--providers.file.filename=%s" % path]


def measure_rate(lab: Any, port: int, path: str, seconds: int) -> float:
    """wrk takes the TLS server name from the URL, so it gets a hosts file of its own."""
    hosts = pathlib.Path(lab.folder, "etc-hosts")
    hosts.write_text("%s %s\n" % (lab.peers[0].addr, SITES[0]))
    output = run_in(lab.outside, "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(hosts),
                    "wrk", "-t1", "-c%d" % CONNECTIONS, "-d%ds" % seconds, "--timeout=10s", "https://%s:%d%s" % (SITES[0], port, path))
    rate = re.search(r"Requests/sec:\s+([1-9][\d.]*)", output)
    if not rate or "Non-2xx" in output or "Socket errors" in output:
        raise Failed("requests to port %d have failed:\n%s" % (port, output))
    return float(rate[1])


def record(rows: Rows, case: str, metric: str, unit: str, values: list[float], must: float | None = None) -> None:
    row = rows.row(case, metric, unit, must, versus=True)
    row.kith_values.append(values[0])
    row.peer_values.append(values[1])


def run_round(rows: Rows, lab: Any, traefik_pid: int) -> None:
    pids = subprocess.run(["ip", "netns", "pids", lab.hosts.name(1)], capture_output=True, text=True, check=True).stdout.split()
    haproxy_pids = [int(pid) for pid in pids if pathlib.Path("/proc", pid, "comm").read_text() == "haproxy\n"]
    for case, path in PATHS.items():
        rates, costs = [], []
        for port, processes in (KITH_PORT, [*haproxy_pids, lab.peers[0].pid]), (TRAEFIK_PORT, [traefik_pid]):
            before = sum(map(procfs.cpu_seconds, processes))
            rates.append(measure_rate(lab, port, path, SECONDS))
            costs.append(1e6 * (sum(map(procfs.cpu_seconds, processes)) - before) / (rates[-1] * SECONDS))
        record(rows, case, "HTTPS requests a second", "1/s", rates)
        record(rows, case, "time for 1,000 requests", "ms", [1e6 / rate for rate in rates], 1 / SPEEDUP)
        record(rows, case, "CPU for a request, with kithd", "us", costs)
    haproxy = sum(procfs.memory_mib(pid, "Pss") for pid in haproxy_pids)
    traefik = procfs.memory_mib(traefik_pid, "Pss")
    record(rows, "after load", "memory of the proxy, PSS", "MiB", [haproxy, traefik], MEMORY)
    record(rows, "after load", "the same with kithd", "MiB", [haproxy + procfs.memory_mib(lab.peers[0].pid, "Pss"), traefik])


def ingress(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name, "traefik " + VERSION)
    with NetworkedCluster(1) as lab:
        provide_haproxy(lab.folder)
        lab.start().wait_alive(60)
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=shop -keyout tls.key"
                       " -out tls.pem -addext 'subjectAltName=DNS:*.shop.example' && cat tls.key >>tls.pem",
                       shell=True, cwd=lab.folder, capture_output=True, check=True)
        pem = lab.folder + "/tls.pem"
        with start_traefik(lab, lab.host(lab.peers[0]), *configure_traefik(lab, pem, deploy_on_kith(lab, pem))) as traefik:
            wait("both proxies", lambda: all(measure_rate(lab, port, "/", 2) for port in (KITH_PORT, TRAEFIK_PORT)), 90)
            for _ in range(options.rounds or 5):
                run_round(rows, lab, traefik.process.pid)
    return rows
