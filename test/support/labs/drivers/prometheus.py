"""Debian's Prometheus, configured for a cluster as docs/guides/integrate/prometheus.md shows."""
import json
import os
import urllib.parse
import urllib.request
from typing import Any

import yaml  # type: ignore[import]

from cluster import ROOT, Cluster, Failed
from foreign import Foreign, program, shown
from web import PORT


def shipped_rules() -> Any:
    """With every `for` shortened to two seconds."""
    with open(os.path.join(ROOT, "deploy/prometheus/kith-alerts.yml"), encoding="utf-8") as file:
        rules = yaml.safe_load(file)
    for group in rules["groups"]:
        for rule in group["rules"]:
            rule.update({"for": "2s"} if "for" in rule else {})
    return rules


class Prometheus(Foreign):
    """Scrapes every host with a viewer's token, and evaluates the shipped rules."""

    def __init__(self, cluster: Cluster, interval: str = "1s") -> None:
        directory = os.path.join(cluster.folder, "prometheus")
        os.makedirs(directory)
        token = cluster.peers[0].kith("token", "create", "prometheus", "--role", "viewer", "--expires", "0", "--ack", "all").strip()
        config = yaml.safe_load(shown("prometheus.md", "rule_files: [kith-alerts.yml]"))
        config["global"] = {"scrape_interval": interval, "evaluation_interval": interval}
        config["scrape_configs"][0]["authorization"] = {"credentials": token}
        config["scrape_configs"][0]["static_configs"] = [{"targets": [f"{p.addr}:{PORT}" for p in cluster.peers]}]
        for name, content in (("prometheus.yml", config), ("kith-alerts.yml", shipped_rules())):
            with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
                json.dump(content, file)
        self.listen = cluster.peers[0].addr + ":19090"
        super().__init__(cluster, "prometheus", [
            program(["prometheus"], "usr/bin/prometheus"), "--config.file", os.path.join(directory, "prometheus.yml"),
            "--storage.tsdb.path", os.path.join(directory, "data"), "--web.listen-address", self.listen], unprivileged=False)

    def get(self, path: str) -> Any:
        try:
            with urllib.request.urlopen(f"http://{self.listen}/api/v1/{path}", timeout=30) as response:
                return json.load(response)["data"]
        except OSError as e:
            raise Failed(f"Prometheus, {path}: {e}") from e

    def query(self, expression: str) -> list[Any]:
        return list(self.get("query?query=" + urllib.parse.quote(expression))["result"])

    def value(self, expression: str) -> float:
        """Of an expression with one result."""
        results = self.query(expression)
        if len(results) != 1:
            raise Failed(f"{expression} has {len(results)} results")
        return float(results[0]["value"][1])

    def firing(self) -> list[Any]:
        return [alert for alert in self.get("alerts")["alerts"] if alert["state"] == "firing"]
