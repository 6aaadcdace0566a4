"""A host's /metrics, read and parsed as Prometheus would."""
import re
import subprocess
import urllib.request
from typing import Optional

from cluster import Failed, Peer
from foreign import program
from web import url

Series = tuple[str, frozenset[tuple[str, str]]]


def series(name: str, /, **labels: str) -> Series:
    return name, frozenset(labels.items())


def metrics_text(peer: Peer, query: str = "", token: Optional[str] = None) -> str:
    request = urllib.request.Request(url(peer, "/metrics" + query), headers={"Authorization": f"Bearer {token}"} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return str(response.read().decode())
    except OSError as e:
        raise Failed(f"{request.full_url}: {e}") from e


def samples(peer: Peer, query: str = "", token: Optional[str] = None) -> dict[Series, float]:
    """Failed if a series appears twice, because Prometheus would drop one of its samples."""
    found: dict[Series, float] = {}
    for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", metrics_text(peer, query, token), re.M):
        key = series(name, **dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels)))
        if key in found:
            raise Failed(f"{name}{{{labels}}} appears twice")
        found[key] = float(value)
    return found


def check_with_promtool(text: str) -> None:
    done = subprocess.run([program(["prometheus"], "usr/bin/promtool"), "check", "metrics"], input=text, capture_output=True, text=True,
                          check=False)
    if done.returncode != 0 or done.stderr or done.stdout:
        raise Failed("promtool check metrics: " + done.stderr + done.stdout)
