"""A part of `scripts/bench logs`: Prometheus scrapes three hosts that run 1,000 instances.

The durations are Prometheus' own scrape_duration_seconds, which include its parsing. They are taken after every instance
has been measured, so each scrape has all its series.
"""
import os
import time

from bench_rows import Rows
from cluster import Cluster, Failed, wait
from drivers.prometheus import Prometheus
from scrape import check_with_promtool, metrics_text

INSTANCES_PER_SERVICE = 10
SCRAPES = 10  # of each host in a round
MUST_MS = 100


def start_instances(cluster: Cluster, instances: int) -> None:
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"---\nservice: service-{i}\ncount: {INSTANCES_PER_SERVICE}\nrun: {{exec: [/bin/sleep, infinity]}}\n"
                        for i in range(instances // INSTANCES_PER_SERVICE))
    cluster.peers[0].kith("apply", "--timeout", "60s", path, timeout=90)
    cluster.wait_healthy(300)


def run(rows: Rows, rounds: int = 1, instances: int = 1000) -> None:
    case = f"{instances} inst."
    with Cluster(3, net="127.38.44") as cluster:
        cluster.start().wait_alive(60)
        start_instances(cluster, instances)
        with Prometheus(cluster) as prometheus:
            wait("Prometheus has every instance", lambda: prometheus.value("count(kith_instance_cpu_seconds_total)") == instances, 120, 1)
            seconds = SCRAPES * rounds
            time.sleep(seconds)  # the window of the measurement
            if prometheus.value(f"min(min_over_time(up[{seconds}s]))") != 1:
                raise Failed("a scrape has failed")
            durations = [1000 * float(v) for host in prometheus.query(f"scrape_duration_seconds[{seconds}s]") for _, v in host["values"]]
            for duration in durations:
                rows.add(case, "scrape by Prometheus", "ms", duration, MUST_MS)
            rows.add(case, "slowest scrape", "ms", max(durations), MUST_MS)
            rows.add(case, "series of one host", "", prometheus.value("max(scrape_samples_scraped)"))
        for peer in cluster.peers:
            check_with_promtool(metrics_text(peer))
