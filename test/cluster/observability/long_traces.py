#!/usr/bin/python3
"""Spans and metrics of the ingress and the mesh, with Debian's HAProxy and two services that OpenTelemetry's SDK instruments."""
import json
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../../scripts/lib"))
sys.path.insert(0, os.path.join(HERE, "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from drivers.otlp_receiver import Receiver, definitions  # noqa: E402
from fetch import from_npm  # noqa: E402
from foreign import program  # noqa: E402
from hosts import Namespaces  # noqa: E402
from proxied import ProxiedCluster, request  # noqa: E402
from scrape import check_with_promtool, metrics_text, samples, series  # noqa: E402

PACKAGES = ["@opentelemetry/" + name for name in ("api@1.10.0", "context-async-hooks@3.2.0", "core@3.2.0", "resources@3.2.0",
                                                  "sdk-trace@3.2.0", "instrumentation-http@0.303.0", "exporter-trace-otlp-proto@0.303.0")]
SERVER, CLIENT = 2, 3
PARENT = "00f067aa0ba902b7"
SERVICE = """---
service: %(name)s
run: {exec: [%(node)s, %(script)s, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {tcp: http, every: 200ms, timeout: 10s}
place: {require: {role: %(name)s}}
env: {OTEL_SERVICE_NAME: %(name)s, OTEL_EXPORTER_OTLP_ENDPOINT: "%(receiver)s", NEXT: "%(next)s"}
%(more)s
"""


def get(lab, path, *headers, status=200):
    """The headers that the last service has received."""
    with lab.inside(lab.peers[1]):
        code, _, body = request(lab.peers[0].addr, path, [("Host", "shop.example"), *headers])
    expect("the status of " + path, code, status)
    return json.loads(body)


def forwarded(lab, path, *headers, status=200):
    """The trace id, parent id and flags that it has received."""
    return get(lab, path, *headers, status=status)["traceparent"].split("-")[1:]


def trace(lab, trace_id, count):
    def complete():
        spans = [s for s in lab.receiver.spans() if s["traceId"] == trace_id]
        return len(spans) >= count and spans

    return wait("%d spans of the trace %s" % (count, trace_id), complete, 60)


def ingress_span(lab, trace_id):
    return next(s for s in trace(lab, trace_id, 2) if s["resource"]["service.name"] == "kith-ingress")


def set_sampling(lab, share):
    """Waits until each host's HAProxy runs with it."""
    def applied(peer):
        with open(os.path.join(peer.data, "mesh", "haproxy.cfg"), encoding="utf-8") as file:
            return "rand(1000000) lt %d }" % (share * 10000) in file.read()

    lab.peers[0].kith("telemetry", "set", "--endpoint", lab.receiver.url, "--traces", "%d%%" % share)
    wait("the new configurations", lambda: all(map(applied, lab.peers)), 60)
    # Only a frontend with tracing on replaces an invalid header.
    wanted = {0: {"00"}, 100: {"01"}}.get(share, {"00", "01"})
    wait("HAProxy samples %d %%" % share, lambda: {get(lab, "/", ("traceparent", "invalid")).get("traceparent", "")[-2:]
                                                   for _ in range(20)} == wanted, 60)


def without_tracing_a_header_passes(lab):
    """By default the proxies forward `traceparent` unchanged, and export nothing."""
    expect("the header", forwarded(lab, "/", ("traceparent", "00-%s-%s-01" % ("1" * 32, PARENT))), ["1" * 32, PARENT, "01"])
    expect("the spans", [(s["resource"]["service.name"], s["parentSpanId"]) for s in trace(lab, "1" * 32, 1)], [("shop", PARENT)])


def one_trace_has_the_right_parents(lab):
    """A request through the ingress, shop, the mesh and stock, which is on another host, is one chain of five spans."""
    set_sampling(lab, 100)
    spans = trace(lab, forwarded(lab, "/checkout?card=4111")[0], 5)
    children = {s.get("parentSpanId", ""): s for s in spans}
    chain = [children[""]]
    while chain[-1]["spanId"] in children:
        chain.append(children[chain[-1]["spanId"]])
    expect("the chain", ([(s["resource"]["service.name"], s["kind"]) for s in chain], len(spans)),
           ([("kith-ingress", SERVER), ("shop", SERVER), ("shop", CLIENT), ("kith-mesh", CLIENT), ("stock", SERVER)], 5))
    ingress, mesh = chain[0], chain[3]
    expect("names", (ingress["name"], mesh["name"]), ("GET shop", "GET stock"))
    expect("the mesh's span is within that of the ingress",
           ingress["startTimeUnixNano"] < mesh["startTimeUnixNano"] < min(mesh["endTimeUnixNano"], ingress["endTimeUnixNano"]), True)
    [shop] = lab.peers[0].ask("instances", "shop")
    expect("attributes", ingress["attributes"], {
        "http.request.method": "GET", "http.response.status_code": 200, "url.scheme": "http", "url.path": "/checkout",
        "server.address": "shop.example", "kith.service": "shop", "kith.instance.id": shop["id"]})


def a_failure_marks_its_span(lab):
    """A 500 is an error, and a long path is cut and marked."""
    span = ingress_span(lab, forwarded(lab, "/broken", status=500)[0])
    expect("the status", (span["status"]["code"], span["attributes"]["error.type"]), (2, "500"))
    attributes = ingress_span(lab, forwarded(lab, "/" + "a" * 4000)[0])["attributes"]
    expect("the path", (attributes["url.path"], attributes["kith.path.truncated_to"]), ("/" + "a" * 255, 256))


def an_invalid_parent_starts_a_trace(lab):
    """As W3C Trace Context requires; a later version of the header is understood."""
    known = "2" * 32
    for value in ("00-%s-%s-01" % ("0" * 32, PARENT), "00-%s-%s-01" % (known, "0" * 16), "ff-%s-%s-01" % (known, PARENT),
                  "00-%s-%s-01-more" % (known, PARENT), "00-%s-%s-01" % (known, PARENT.upper()), "a b %s"):
        headers = get(lab, "/", ("traceparent", value), ("tracestate", "vendor=1"))
        expect(value, (headers["traceparent"].split("-")[1] in (known, "0" * 32), "tracestate" in headers), (False, False))
    headers = get(lab, "/", ("traceparent", "01-%s-%s-01-more" % (known, PARENT)), ("tracestate", "vendor=1"))
    expect("a later version", (ingress_span(lab, known)["parentSpanId"], headers["tracestate"]), (PARENT, "vendor=1"))


def sampling_follows_the_parent(lab):
    """The share applies to new traces, and exactly the sampled ones are exported."""
    set_sampling(lab, 25)
    expect("an unsampled parent", forwarded(lab, "/", ("traceparent", "00-%s-%s-00" % ("3" * 32, PARENT))), ["3" * 32, PARENT, "00"])
    flags = {trace_id: flag for trace_id, _, flag in (forwarded(lab, "/") for _ in range(200))}
    sampled = {trace_id for trace_id, flag in flags.items() if flag == "01"}
    expect("%d of 200 are about a quarter" % len(sampled), 20 <= len(sampled) <= 85, True)
    forwarded(lab, "/", ("traceparent", "00-%s-%s-01" % ("4" * 32, PARENT)))
    expect("a sampled parent", ingress_span(lab, "4" * 32)["parentSpanId"], PARENT)

    def exported():
        return {s["traceId"] for s in lab.receiver.spans() if s["resource"]["service.name"] == "kith-ingress"}

    wait("every sampled trace", lambda: sampled <= exported(), 60)
    expect("the exported traces", exported() & {*flags, "3" * 32}, sampled)


def spans_wait_for_the_receiver(lab):
    """Requests are served while the receiver is away, and their spans arrive when it is back."""
    lab.receiver.stop()
    forwarded(lab, "/", ("traceparent", "00-%s-%s-01" % ("5" * 32, PARENT)))
    wait("the export fails", lambda: lab.peers[0].ask("telemetry")["exports"][0]["state"] == "failing", 60)
    with lab.inside(lab.peers[0]):
        lab.receiver.start()
    expect("the span", wait("the span", lambda: [s["parentSpanId"] for s in lab.receiver.spans() if s["traceId"] == "5" * 32 and
                                                 s["resource"]["service.name"] == "kith-ingress"], 60), [PARENT])


def requests_are_counted(lab):
    """Those through the ingress apart from those between services, in /metrics and by OTLP."""
    peer = lab.peers[0]

    def counts():
        with lab.inside(peer):
            now = samples(peer)
        return [now.get(key, 0) for key in (series("kith_mesh_requests_total", service="stock", **{"class": "2xx"}),
                                            series("kith_mesh_request_duration_seconds_count", service="stock"),
                                            series("kith_ingress_requests_total", service="shop", **{"class": "5xx"}),
                                            series("kith_mesh_requests_total", service="shop", **{"class": "2xx"}),
                                            series("kith_mesh_endpoints", service="stock"))]

    errors = counts()[2]  # one of an earlier step, and those while the services were starting
    peer.kith("telemetry", "set", "--metrics", "1s")
    for _ in range(10):
        get(lab, "/checkout")
    get(lab, "/broken", status=500)
    wait("the counts, with the requests of the earlier steps", lambda: expect("counts", counts(), [11, 11, errors + 1, 0, 1]) is None, 60)
    point = wait("the histogram", lambda: [p for p in lab.receiver.points() if p["name"] == "kith_mesh_request_duration_seconds" and
                                           p["count"] == 11], 60)[0]
    expect("its buckets", (sum(map(int, point["bucketCounts"])), len(point["bucketCounts"]) - len(point["explicitBounds"]),
                           point["unit"], point["sum"] > 0), (11, 1, "s", True))
    with lab.inside(peer):
        check_with_promtool(metrics_text(peer))


def dropped_requests_are_counted(lab):
    """Each 502 for a connection that the instance has closed counts once, and the ingress's own responses do not count."""
    def counts():
        with lab.inside(lab.peers[0]):
            now = samples(lab.peers[0])
        return [now.get(series("kith_ingress_errors_total", service="shop"), 0),
                *(now.get(series("kith_ingress_requests_total", service="shop", **{"class": kind}), 0) for kind in ("5xx", "2xx"))]

    before = counts()
    for _ in range(8):
        get(lab, "/")  # so that the next request reuses its connections
        with lab.inside(lab.peers[1]):
            expect("a dropped request", request(lab.peers[0].addr, "/drop", [("Host", "shop.example")])[0] // 100, 5)
            expect("an unknown name", request(lab.peers[0].addr, "/", [("Host", "other.example")])[0], 404)
    wait("eight of each", lambda: expect("counts", counts(), [count + 8 for count in before]) is None, 60)


def deploy(lab, modules):
    # The services do not run as root, and may not be able to enter the checkout.
    shutil.copytree(os.path.join(modules, "node_modules"), os.path.join(lab.folder, "node_modules"),
                    ignore=shutil.ignore_patterns("esm", "esnext", "*.map", "*.ts"))
    shared = {"node": shutil.which("node"), "script": shutil.copy(os.path.join(HERE, "traced_service.js"), lab.folder),
              "receiver": lab.receiver.url}
    for peer, role in zip(lab.peers, ("shop", "stock")):
        # As systemd sets it. A new namespace queues only 10 of HAProxy's log lines, so a short stall of kithd would lose spans.
        with lab.inside(peer), open("/proc/sys/net/unix/max_dgram_qlen", "w", encoding="ascii") as file:
            file.write("512")
        peer.start("--tag", "role=" + role)
    lab.wait_alive(90)
    lab.apply(SERVICE % {**shared, "name": "stock", "next": "", "more": "mesh: http"} +
              SERVICE % {**shared, "name": "shop", "next": "http://${mesh.stock}", "more": "ingress: shop.example\nneeds: [stock]"})
    wait("the ingress", lambda: get(lab, "/"), 90)


def main():
    definitions()
    program(["prometheus"], "usr/bin/promtool")  # now, because nothing can be downloaded inside a host
    modules = from_npm("opentelemetry-sdk", *PACKAGES)
    with Namespaces(2, "10.84.38") as hosts, ProxiedCluster(hosts) as lab:
        with lab.inside(lab.peers[0]):
            lab.receiver = Receiver(lab.folder, lab.peers[0].addr)
        with lab.receiver:
            deploy(lab, modules)
            return story(*on(lab, without_tracing_a_header_passes, one_trace_has_the_right_parents, a_failure_marks_its_span,
                             an_invalid_parent_starts_a_trace, sampling_follows_the_parent, spans_wait_for_the_receiver,
                             requests_are_counted, dropped_requests_are_counted))


if __name__ == "__main__":
    finish(main)
