"""The Numenta Anomaly Benchmark's standard profile: what it gives for alarms in its labelled series (half of the files).

An alarm within a labelled window counts once, more the earlier it is; others count against it, less just behind a window.
0 is for who never says anything, 100 for who is right at once each time. The first rows of each file are for learning.
"""
import bisect
import datetime
import json
import math
import os
from collections.abc import Callable

STEPS = (300, 600, 900, 1800, 3600)  # seconds
WEEK_S = 7 * 24 * 3600
FALSE_ALARM = 0.11  # of a missed window
LEARNING, LEARNING_MOST = 0.15, 750  # of the rows


def seconds(text: str) -> int:
    return int(datetime.datetime.fromisoformat(text.split(".")[0]).replace(tzinfo=datetime.timezone.utc).timestamp())


def sigmoid(position: float) -> float:
    """From -1, a window's begin, by 0, its end: 1 to -1."""
    return -1.0 if position > 3 else 2 / (1 + math.exp(5 * position)) - 1


class Series:
    """One file, and the alarms that `find` has for (lines, step): a score for each row, or 0."""

    def __init__(self, path: str, windows: list[list[str]], find: Callable[[str, int], list[float]]) -> None:
        with open(path, encoding="utf-8") as file:
            rows = [line.rstrip("\n").split(",") for line in file][1:]
        times = [seconds(row[0]) for row in rows]
        apart = sorted(b - a for a, b in zip(times, times[1:]))[len(times) // 2]
        step = next((s for s in STEPS if apart <= s), STEPS[-1])
        found = find("\n".join(f"{at} {row[1]}" for at, row in zip(times, rows)), step)
        self.windows = [(bisect.bisect_left(times, seconds(a)), bisect.bisect_right(times, seconds(b)) - 1) for a, b in windows]
        begin = min(int(LEARNING * len(rows)), LEARNING_MOST)
        self.alarms = [i for i, score in enumerate(found) if score > 0 and i >= begin]
        self.weeks = (times[-1] - times[begin]) / WEEK_S

    def judge(self) -> tuple[float, int]:
        """What its alarms are worth, and how many were of no window."""
        worth, false = [-1.0] * len(self.windows), 0
        against = 0.0
        for i in self.alarms:
            inside = [k for k, (a, b) in enumerate(self.windows) if a <= i <= b]
            before = [(a, b) for a, b in self.windows if b < i]
            if inside:
                a, b = self.windows[inside[0]]
                worth[inside[0]] = max(worth[inside[0]], sigmoid(-(b - i + 1) / (b - a + 1)) / sigmoid(-1))
            else:
                false += 1
                against += FALSE_ALARM * (sigmoid((i - before[-1][1]) / (before[-1][1] - before[-1][0])) if before else -1)
        return sum(worth) + against, false


def nab(folder: str, find: Callable[[str, int], list[float]]) -> tuple[float, float]:
    """The score of all files together, and false alarms a week."""
    with open(os.path.join(folder, "windows.json"), encoding="utf-8") as file:
        labels = json.load(file)
    all_series = [Series(os.path.join(folder, name), windows, find) for name, windows in sorted(labels.items())]
    judged = [series.judge() for series in all_series]
    count = sum(len(series.windows) for series in all_series)
    return (100 * (sum(worth for worth, _ in judged) + count) / (2 * count),
            sum(false for _, false in judged) / sum(series.weeks for series in all_series))
