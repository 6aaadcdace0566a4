#!/usr/bin/python3
"""Debian's Prometheus scrapes three hosts, and evaluates the shipped alert rules and the queries of the Grafana dashboard."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import ROOT, Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.prometheus import Prometheus  # noqa: E402
from scrape import check_with_promtool, metrics_text  # noqa: E402

SERVICES = """
service: web
count: 30
run: {exec: [/bin/sleep, infinity]}
---
service: migrate
run: {exec: [/bin/true]}
on_exit: on-failure
---
service: checkout
run: {exec: [/bin/sleep, infinity]}
check: {exec: [/usr/bin/test, -e, %(flag)s], every: 500ms, timeout: 10s}
---
service: report
job: manual
run: {exec: [/usr/bin/test, -e, %(flag)s]}
"""


def alerts_about_services(cluster):
    return {(a["labels"]["alertname"], a["labels"]["service"]): a["annotations"]["summary"]
            for a in cluster.prometheus.firing() if "service" in a["labels"]}


def every_instance_is_scraped_once(cluster):
    """All hosts are up, promtool is clean, and no sample is refused."""
    prometheus = cluster.prometheus

    def complete():
        expect("instances of web", prometheus.value('count(kith_instance_memory_bytes{service="web"})'), 30)
        expect("hosts that are up", prometheus.value("sum(up)"), 3)
        expect("their views of web", [r["value"][1] for r in prometheus.query('kith_service_instances_healthy{service="web"}')], ["30"] * 3)
        return True

    wait("a scrape of each host with all of web", complete, 120, 0.5)
    for peer in cluster.peers:
        check_with_promtool(metrics_text(peer))
    with open(prometheus.log, encoding="utf-8") as log:
        expect("Prometheus' warnings", [line for line in log if "level=warn" in line and "scrape" in line], [])


def an_alert_names_its_service(cluster):
    """One alert for the service that fails its check, one for the failed job, and none for the others."""
    cluster.peers[0].kith("run", "report", check=False)
    wanted = {("KithServiceDown", "checkout"): "checkout has no healthy instance",
              ("KithJobFailed", "report"): "the last run of report has failed"}
    wait("the alerts %s" % wanted, lambda: alerts_about_services(cluster) == wanted, 90, 0.5)
    expect("the rules that cannot be evaluated",
           [r["name"] for group in cluster.prometheus.get("rules")["groups"] for r in group["rules"] if r["health"] != "ok"], [])


def the_dashboard_shows_the_services(cluster):
    """Prometheus evaluates every query, and the panels of services, instances and jobs have data."""
    with open(os.path.join(ROOT, "deploy/grafana/kith.json"), encoding="utf-8") as file:
        panels = json.load(file)["panels"]

    def have_data():
        results = {p["title"]: [r for t in p.get("targets", []) for r in cluster.prometheus.query(t["expr"].replace("$service", ".*"))]
                   for p in panels}
        for title, service in [("Healthy instances", "web"), ("Missing instances", "checkout"), ("CPU by service", "web"),
                               ("Memory by service", "web"), ("Restarts", "web"), ("Failed jobs", "report")]:
            expect_in("%s shows %s" % (title, service), service, {r["metric"].get("service") for r in results[title]})
        return True

    wait("data in the panels", have_data, 30, 0.5)  # a scrape that times out hides the series of its host until the next one


def the_alerts_clear(cluster):
    """When the check passes and the job succeeds."""
    with open(cluster.flag, "w", encoding="utf-8"):
        pass
    cluster.peers[0].kith("run", "report")
    wait("no alert about a service", lambda: not alerts_about_services(cluster), 90, 0.5)


def main():
    with Cluster(3) as cluster:
        cluster.start().wait_alive(60)
        cluster.flag, path = os.path.join(cluster.folder, "flag"), os.path.join(cluster.folder, "services.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(SERVICES % {"flag": cluster.flag})
        cluster.peers[0].kith("apply", path)
        with Prometheus(cluster) as cluster.prometheus:
            return story(*on(cluster, every_instance_is_scraped_once, an_alert_names_its_service, the_dashboard_shows_the_services,
                             the_alerts_clear))


if __name__ == "__main__":
    finish(main)
