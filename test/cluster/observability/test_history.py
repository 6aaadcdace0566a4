#!/usr/bin/python3
"""The history: any host is asked about any other, kill -9 loses nothing older than a step, a damaged file is set aside, off is off."""
import json
import os
import sys
import time
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, expect_in, on, story, wait  # noqa: E402
from web import PORT, curl, get, url  # noqa: E402

SERVICE = """service: web
count: 2
run: {exec: [/bin/sleep, '1000']}
check: {exec: [/bin/true], every: 1s}
sla: {available: 99.9 %, latency_p95: 200ms}
"""
SCALED = """service: api
scale: {min: 1, max: 3, by: requests}
run: {exec: [/bin/sleep, '1000']}
"""
UNTIL_S = 60  # until there is a value: a step has 10 s


def ask(peer, query):
    return get(peer, "/api/v1/history?" + query)[0]


def values(peer, series, more=""):
    """What there is of one series within the last ten minutes, by time."""
    found = ask(peer, "series=%s&from=10m&step=10s%s" % (series, more))
    if not found["series"]:
        return {}
    return {found["from_ms"] + i * found["step_ms"]: v for i, v in enumerate(found["series"][0]["values"]) if v is not None}


def any_host_is_asked_about_any_other(cluster):
    """Hosts, instances and services have figures, whichever peer is asked."""
    first, second = cluster.peers
    path = os.path.join(cluster.folder, "web.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(SERVICE)
    first.kith("apply", "--wait", path)
    for peer in cluster.peers:
        for slot in (0, 1):
            wait("memory of web/%d" % slot, lambda p=peer, s=slot: values(p, "instance/web/%d/memory" % s), UNTIL_S)
        wait("the count", lambda p=peer: 2 in values(p, "service/web/healthy").values(), UNTIL_S)
    expect("whom it is of", ask(first, "series=host/cpu&node=h2")["node_name"], "h2")
    wait("checks", lambda: 100 in values(first, "instance/web/0/checks").values(), UNTIL_S)


def a_series_follows_its_instance(cluster):
    """What moves goes on in one column, with what it used before."""
    first = cluster.peers[0]
    was = next(i for i in first.ask("instances", "web") if i["slot"] == "0")
    other = next(p.name for p in cluster.peers if p.name != was["node_name"])
    moved = ask(first, "series=instance/web/0/memory&node=%s&from=10m&step=10s" % was["node_name"])
    begin = moved["from_ms"] + next(i for i, v in enumerate(moved["series"][0]["values"]) if v is not None) * moved["step_ms"]
    first.kith("move", "web/0", other, "--wait")
    wait("figures there", lambda: values(first, "instance/web/0/memory", "&node=" + other), UNTIL_S)
    rows = first.kith("-o", "csv", "plot", "web/0", "memory", "--since", "10m").splitlines()
    expect("columns", rows[0], "time,instance/web/0/memory")
    told = [row for row in rows[1:] if not row.endswith(",")]
    expect("when it begins", told[0].split(",")[0][:19], time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(begin / 1000)))


def it_is_shown_in_the_terminal(cluster):
    """`kith top` and `kith plot` speak of slots on several hosts, as text when nobody looks."""
    first = cluster.peers[0]
    wait("all instances", lambda: {i["name"] for i in first.ask("top")["instances"]} == {"web/0", "web/1"}, UNTIL_S)
    expect("hosts", sorted(h["name"] for h in first.ask("top")["hosts"]), ["h1", "h2"])
    lines = first.kith("plot", "web", "memory", "--since", "10m").splitlines()
    expect("titles", lines[0].split(), ["TIME", "instance/web/0/memory", "instance/web/1/memory"])
    if len(lines) < 2 or "MiB" not in lines[1]:
        raise Failed("no values: %s" % lines)
    rows = first.kith("-o", "csv", "plot", "h2", "cpu", "--since", "10m").splitlines()
    expect("columns", rows[0], "time,host/cpu")
    refused = first.kith("plot", "web", "nothing", check=False)
    if refused.returncode != 1 or "no metric 'nothing' for web" not in refused.stderr:
        raise Failed("a figure that is none: %s" % refused.stderr)


def applications_give_figures_of_their_own(cluster):
    """They are kept beside the instance's, and say whether its service is as fast as it promises; what is wrong is named."""
    first = cluster.peers[0]
    here = first.ask("instances", "web")[0]  # both may be on one host by now, and it tells its own peer
    host = next(p for p in cluster.peers if p.name == here["node_name"])
    with open(os.path.join(host.data, "http.token"), encoding="ascii") as file:
        token = ["-H", "Authorization: Bearer " + file.read().strip(), "-X", "POST", url(host, "/api/v1/figures"), "-d"]
    said = {"service": "web", "instance": here["id"], "requests": 200, "errors": 10, "p50_us": 20000, "p95_us": 500000}
    expect("taken", curl(*token, json.dumps(said))[0], 200)
    of = "instance/web/%s/" % here["slot"]
    wait("errors", lambda: 5 in values(first, of + "errors").values(), UNTIL_S)
    wait("latency", lambda: 500 in values(first, of + "latency_p95").values(), UNTIL_S)
    wait("it is too slow", lambda: 0 in values(first, of + "in_time").values(), UNTIL_S)
    curl(*token, json.dumps(said))  # `kith top` shows the last half minute
    wait("errors in kith top", lambda: ("web/" + here["slot"], 5, 500) in
         [(i["name"], i["errors"], i["latency_p95_ms"]) for i in first.ask("top")["instances"]], UNTIL_S)
    titles = next(line for line in first.kith("top").splitlines() if line.startswith("INSTANCE"))
    expect("titles", titles.split(), ["INSTANCE", "HOST", "CPU", "MEMORY", "REQUESTS", "ERRORS", "P95"])
    status, _, body = curl(*token, json.dumps({**said, "instance": "a/b"}))
    if status != 400 or "must not contain spaces" not in body:
        raise Failed("a slot that is none: %d %s" % (status, body))


def work_brings_instances(cluster):
    """`scale:` follows what the application says that it has to do, wherever it runs, and says why."""
    first = cluster.peers[0]
    path = os.path.join(cluster.folder, "api.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(SCALED)
    first.kith("apply", "--wait", path)
    (here,) = first.ask("instances", "api")
    host = next(p for p in cluster.peers if p.name == here["node_name"])
    with open(os.path.join(host.data, "http.token"), encoding="ascii") as file:
        token = file.read().strip()
    said = {"service": "api", "instance": here["id"], "requests": 300, "p50_us": 100000, "p95_us": 100000}
    curl("-H", "Authorization: Bearer " + token, "-X", "POST", url(host, "/api/v1/figures"), "-d", json.dumps(said))
    wait("three instances", lambda: first.ask("service", "api")["healthy"] == 3, UNTIL_S)
    why = first.kith("why", "api")
    if "1 to 3 instances, by requests" not in why or "last: api: from 1 to 3, load for" not in why:
        raise Failed("no reason: %s" % why)
    first.kith("rm", "api")


def promises_are_reported(cluster):
    """`kith report` says what was kept and what is left, and writes it for people, programs and spreadsheets."""
    first = cluster.peers[0]
    wait("it was available", lambda: 100 in values(first, "service/web/available").values(), UNTIL_S)
    (web,) = first.ask("report")
    expect("promised", (web["service"], web["available"]["promised"]), ("web", "99.900 %"))
    if not web["available"]["day"]["percent"] > 0 or not web["latency_p95"]["day"]["percent"] < 100:
        raise Failed("it was there, and slow: %s" % web)
    ends = {".html": "<td>web<td>available 99.900 %", ".csv": '"web",available,99.900 %,month,', ".json": '"service": "web"'}
    for end, part in ends.items():
        path = os.path.join(cluster.folder, "report" + end)
        first.kith("report", path)
        with open(path, encoding="utf-8") as file:
            if part not in file.read():
                raise Failed("%s: no %s" % (path, part))


def kill_9_loses_nothing(cluster):
    """What was there before the daemon was killed is there after its next start, and the time between is a gap."""
    second = cluster.peers[1]
    before = values(second, "host/memory")
    second.kill()
    time.sleep(1)  # the step that is under way is lost, whole or not
    second.start()
    wait("it measures again", lambda: set(values(second, "host/memory")) - set(before), UNTIL_S)
    now = values(second, "host/memory")
    expect("what was measured before", {t: now.get(t) for t in before}, before)


def a_damaged_file_is_set_aside(cluster):
    """The daemon starts all the same, says so, and begins another."""
    second = cluster.peers[1]
    second.kill()
    path = os.path.join(second.data, "history")
    with open(path, "r+b") as file:
        file.write(b"x" * 100)
    second.start()
    wait("it measures again", lambda: values(second, "host/memory"), UNTIL_S)
    expect("kept", os.path.exists(path + ".damaged"), True)
    with open(second.log, encoding="utf-8", errors="replace") as file:
        if "is damaged: it was renamed to" not in file.read():
            raise Failed("the log does not say so")


def off_is_off(cluster):
    """Without a history there is no thread, no file, and an answer that says so."""
    second = cluster.peers[1]
    second.kill()
    os.remove(os.path.join(second.data, "history"))
    second.start("--history", "off")
    cluster.wait_alive(30)
    for peer in cluster.peers:
        try:
            urllib.request.urlopen("http://%s:%d/api/v1/history?node=h2" % (peer.addr, PORT), timeout=10)
        except urllib.error.HTTPError as error:
            expect("status", error.code, 404)
            if "--history off" not in error.read().decode():
                raise Failed("it does not say why")
        else:
            raise Failed("a history that is off answers")
    expect("a file", os.path.exists(os.path.join(second.data, "history")), False)


def what_comes_is_said(cluster):
    """Of any host's figures, by each way to ask."""
    first = cluster.peers[0]

    def ahead():
        return json.loads(first.kith("-o", "json", "forecast", "h2", "memory"))["series"][0]["forecast"]

    wait("a whole minute", lambda: [m["ahead_s"] for m in ahead()["minutes"]] == [60, 300, 900], 2 * UNTIL_S)
    expect("hours, of a host that has just begun", ahead()["hours"], [])
    tested = json.loads(first.kith("-o", "json", "scale", "backtest", "web", "--since", "10m"))
    expect("with nothing to do", [(one["policy"], one["short_minutes"]) for one in tested], [("scale", 0), ("count", 0)])
    (web,) = json.loads(first.kith("-o", "json", "advise", "web"))
    expect_in("a file without any", "nothing to change", first.kith("advise", "web", "--file", check=False).stderr)
    expect("advice after a minute", (web["service"], web["cpu_millis_advised"], web["course"]), ("web", None, "new"))
    lines = first.kith("forecast", "host/cpu").splitlines()
    expect("titles", (lines[0], lines[1].split()[0]), ("host/cpu", "IN"))


def main():
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, any_host_is_asked_about_any_other, it_is_shown_in_the_terminal, a_series_follows_its_instance,
                         applications_give_figures_of_their_own, work_brings_instances, promises_are_reported, what_comes_is_said,
                         kill_9_loses_nothing, a_damaged_file_is_set_aside, off_is_off))


if __name__ == "__main__":
    sys.exit(main())
