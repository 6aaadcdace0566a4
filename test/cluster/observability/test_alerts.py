#!/usr/bin/python3
"""Alerts: a lost host is told of once, by webhook and by mail, whoever does it; it is looked after, silenced, and over."""
import http.server
import json
import os
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Peer, Skipped, eventually, expect, finish, on, story, wait  # noqa: E402
from web import get, put, url, curl  # noqa: E402

NET = loopback_net()
RULES = """rules:
  - name: gone
    when: member/*/gone > 0
    severity: critical
    says: "{subject} is away"
    do: "look for {subject}"
  - {name: host-gone, off: true}
  - {name: memory-short, off: true}
  - {name: disk-full, off: true}
receivers:
  - {name: chat, webhook: "http://%s.250:%d/hook?key=secret"}
  - {name: people, mail: ops@example.org, severity: critical}
"""
SENDMAIL = """#!/bin/sh
{ echo "args: $*"; cat; echo END; } >> %s
"""
UNTIL_S = 60
TAKEOVER_S = 50  # if the restarted host evaluates the rule: ALERTS_START_DELAY and EVALUATOR_GRACE, with late ticks


class Receiver(http.server.BaseHTTPRequestHandler):
    """Keeps what it is told."""
    told = []

    def do_POST(self):
        Receiver.told.append((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Host(Peer):
    """A peer whose host has a sendmail of the test's own, which nothing outside its mount namespace sees."""

    def command(self, *flags):
        programs = os.path.join(self.cluster.folder, "bin")
        return ["unshare", "-m", "--propagation", "private", "sh", "-c", 'mount --bind %s /usr/local/bin && exec "$@"' % programs, "sh",
                *super().command(*flags)]


def mails(cluster):
    path = os.path.join(cluster.folder, "mails")
    if not os.path.exists(path):
        return []
    with open(path, encoding="utf-8") as file:
        return file.read().split("END\n")[:-1]


def told_of(state):
    """What the webhook heard in this state, as (rule, subject)."""
    return [(a["rule"], a["subject"]) for _, body in Receiver.told for a in body["alerts"] if (a["state"] == "over") == (state == "over")]


def rules_are_put_at_any_host(cluster):
    """A file with a mistake changes nothing; a good one is in effect on all hosts, and does not tell where it posts to."""
    first, second, _ = cluster.peers
    path = os.path.join(cluster.folder, "alerts.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(RULES.replace("gone > 0", "gonne > 0") % (NET, cluster.port))
    refused = first.kith("alerts", "rules", path, check=False)
    if refused.returncode != 1 or "alerts.yaml:3:11: rules.when: there is no metric member/*/gonne" not in refused.stderr:
        raise Failed("a rule that is none: %s" % refused.stderr)
    with open(path, "w", encoding="utf-8") as file:
        file.write(RULES % (NET, cluster.port))
    first.kith("alerts", "validate", path)
    first.kith("alerts", "rules", path)
    wait("the other has them", lambda: "gone" in [r["name"] for r in second.ask("alerts", "rules") if not r["off"]], UNTIL_S)
    shown = second.kith("alerts", "rules", check=False)
    if "chat, at %s.250:%d\n" % (NET, cluster.port) not in shown.stderr or "secret" in shown.stderr + shown.stdout:
        raise Failed("what is shown of receivers: %s" % shown.stderr)


def a_lost_host_is_told_of_once(cluster):
    """Both receivers hear of it one time, with what to do; every peer lists it."""
    first, second, third = cluster.peers
    third.kill_host()
    wait("the webhook", lambda: told_of("open"), UNTIL_S)
    wait("the mail", lambda: mails(cluster), UNTIL_S)
    for peer in (first, second):
        (alert,) = wait("the alert on " + peer.name, lambda p=peer: get(p, "/api/v1/alerts")[0], UNTIL_S)
        said = [alert[key] for key in ("rule", "subject", "severity", "advice")]
        expect("what it says", said, ["gone", "h3", "critical", "look for h3"])
    path, body = Receiver.told[0]
    expect("where to", path, "/hook?key=secret")
    if "CRITICAL: h3 is away" not in body["text"]:
        raise Failed("its text: %s" % body["text"])
    if "args: -i -- ops@example.org\nTo: ops@example.org\nSubject: [kith] CRITICAL: gone h3\n" not in mails(cluster)[0]:
        raise Failed("the mail: %s" % mails(cluster)[0])


def it_is_looked_after_and_over(cluster):
    """Acknowledged by a beginning of its id; when the host is back both hear that too, and nothing was said twice."""
    first, second, third = cluster.peers
    (alert,) = first.ask("alerts")
    second.kith("alerts", "ack", alert["id"][:8], "--by", "Ada")
    wait("it is acknowledged", lambda: first.ask("alerts")[0]["state"] == "acknowledged", UNTIL_S)
    expect("by whom", first.ask("alerts")[0]["acknowledged_by"], "Ada")
    third.start()
    wait("it is over", lambda: told_of("over") and len(mails(cluster)) > 1, TAKEOVER_S + UNTIL_S)
    eventually("what lasts", [first], lambda peer: peer.ask("alerts"), [], UNTIL_S)
    expect("what was", [a["state"] for a in first.ask("alerts", "--all")], ["over"])
    expect("begins", told_of("open"), [("gone", "h3")])
    expect("ends", told_of("over"), [("gone", "h3")])
    expect("mails", len(mails(cluster)), 2)
    events = [e["what"] for e in first.ask("events") if e["what"].startswith("alert")]
    expect("events", events, ["alert", "alert-over"])


def silences_come_and_go_over_http(cluster):
    """Made, listed and ended; what is wrong is named."""
    first = cluster.peers[0]
    with open(os.path.join(first.data, "http.token"), encoding="ascii") as file:
        token = ["-H", "Authorization: Bearer " + file.read().strip()]
    body = '{"what": "gone/*", "for": "2h", "why": "moving"}'
    expect("status", curl("-X", "POST", *token, "-d", body, url(first, "/api/v1/silences"))[0], 200)
    (silence,) = get(first, "/api/v1/silences")[0]
    expect("of what", (silence["what"], silence["why"]), ("gone/*", "moving"))
    expect("status", curl("-X", "DELETE", *token, url(first, "/api/v1/silences/" + silence["id"]))[0], 200)
    expect("silences", get(first, "/api/v1/silences")[0], [])
    told = first.kith("alerts", "silence", "gnoe", "1s", check=False)
    says = "but there is no rule, service or host gnoe: did you mean gone?\n"
    expect("a name that there is not", (told.returncode, told.stderr), (0, says))
    status, _, body = curl("-X", "POST", *token, "-d", '{"what": "gone", "for": "soon"}', url(first, "/api/v1/silences"))
    if status != 400 or "2h" not in body:
        raise Failed("a time that is none: %d %s" % (status, body))
    expect("without a token", put(first, "/api/v1/rules", "rules: []")[0], 403)


def main():
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("no mount namespace of its own can be had here, as in a chroot")
    server = http.server.ThreadingHTTPServer((NET + ".250", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with Cluster(3, net=NET) as cluster:
        cluster.port = server.server_address[1]
        os.mkdir(os.path.join(cluster.folder, "bin"))
        path = os.path.join(cluster.folder, "bin/sendmail")
        with open(path, "w", encoding="utf-8") as file:
            file.write(SENDMAIL % os.path.join(cluster.folder, "mails"))
        os.chmod(path, 0o755)
        cluster.peers = [Host(cluster, n) for n in (1, 2, 3)]
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, rules_are_put_at_any_host, a_lost_host_is_told_of_once, it_is_looked_after_and_over,
                         silences_come_and_go_over_http))


if __name__ == "__main__":
    finish(main)
