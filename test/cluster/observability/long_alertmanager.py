#!/usr/bin/python3
"""Alerts reach Debian's Prometheus Alertmanager: after it was down, after it has restarted empty, and when they resolve."""
import contextlib
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../security")]
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Skipped, expect, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from test_access import write  # noqa: E402

NET = loopback_net()
ADDRESS = NET + ".250:9093"
RULES = """defaults: off
rules:
  - {name: idle, when: service/*/healthy < 1, severity: critical, says: "{subject} is \\"idle\\"", do: "start {subject}"}
receivers:
  - {name: am, alertmanager: "http://user:secret@%s/prefix/"}
""" % ADDRESS
SERVICE = "service: web\nrun: {exec: [/bin/sleep, infinity]}\n"
UNTIL_S = 90


@contextlib.contextmanager
def alertmanager(cluster):
    config = write(cluster, "alertmanager.yml", "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
    # Debian's build reads its templates from /usr/share, so it gets the package's in a mount namespace of its own.
    share = os.path.join(os.path.dirname(cluster.alertmanager), "../share")
    command = ["unshare", "-m", "--propagation", "private", "sh", "-c", 'mount --bind "$0" /usr/share && exec "$@"', share,
               cluster.alertmanager, "--config.file", config, "--storage.path", os.path.join(cluster.folder, "alertmanager"),
               "--web.listen-address", ADDRESS, "--web.route-prefix", "/prefix", "--cluster.listen-address="]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def firing():
    """As Alertmanager's own client lists them. None while it does not respond."""
    amtool = fetched(["prometheus-alertmanager"], "usr/bin/amtool")
    done = subprocess.run([amtool, "--alertmanager.url", "http://%s/prefix" % ADDRESS, "-o", "json", "alert", "query"],
                          capture_output=True, text=True, timeout=30, check=False)
    return json.loads(done.stdout) if done.returncode == 0 else None


def a_failed_delivery_is_shown(cluster):
    """While Alertmanager is down, `kith alerts rules` shows the error, but not the password."""
    first, second = cluster.peers
    first.kith("apply", write(cluster, "web.yaml", SERVICE + "check: {exec: [/bin/false], every: 1s}\n"))
    first.kith("alerts", "rules", write(cluster, "rules.yaml", RULES))
    wait("the error", lambda: ADDRESS + "; failing: " in second.kith("alerts", "rules", check=False).stderr, UNTIL_S, poll_s=0.5)
    shown = second.kith("alerts", "rules", "--file")
    expect(shown, ("secret" in shown, "kept: true" in shown), (False, True))
    second.kith("alerts", "rules", write(cluster, "kept.yaml", shown))


def the_alert_arrives_with_its_labels(cluster):
    """The delivery is retried, and Alertmanager has the alert's service, text and start."""
    first = cluster.peers[0]
    with alertmanager(cluster):
        (alert,) = wait("the alert", firing, UNTIL_S, poll_s=0.5)
        wait("no error", lambda: "failing" not in first.kith("alerts", "rules", check=False).stderr, UNTIL_S, poll_s=0.5)
    (own,) = first.ask("alerts")
    expect("labels", alert["labels"], {"alertname": "idle", "severity": "critical", "subject": "web", "service": "web",
                                       "alert_id": own["id"], "cluster": first.ask("info")["cluster"]})
    expect("annotations", alert["annotations"], {"summary": own["text"], "description": "start web"})
    expect("start", alert["startsAt"], own["since"])


def the_alert_is_repeated_and_resolved(cluster):
    """A restarted Alertmanager gets it again, and loses it long before it would expire."""
    with alertmanager(cluster):
        wait("the repeated alert", firing, UNTIL_S, poll_s=0.5)
        cluster.peers[0].kith("apply", write(cluster, "web.yaml", SERVICE))
        wait("the resolution", lambda: firing() == [], UNTIL_S, poll_s=0.5)


def main():
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("cannot create a mount namespace here")
    program = fetched(["prometheus-alertmanager"], "usr/bin/prometheus-alertmanager")
    with Cluster(2, net=NET) as cluster:
        cluster.alertmanager = program
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_failed_delivery_is_shown, the_alert_arrives_with_its_labels, the_alert_is_repeated_and_resolved))


if __name__ == "__main__":
    finish(main)
