"""Sequences of steps: their text form, how they are drawn, which pairs they cover, and how a failing one is shrunk.

    start hosts=3 copies=automatic     the cluster and the first deploy; START has the defaults
    migration slow &                   with &, the next step begins while this one runs
    power-off db
    hold
    repair
"""
from __future__ import annotations

import collections
import dataclasses
import itertools
import random
from collections.abc import Callable, Iterable, Iterator

from project import NOTES_MOUNTS
from steps import KINDS, Kind

START = {"hosts": "3", "disks": "1", "database": "stand-in", "notes": "volume", "migrate": "no", "copies": "off", "docker": "no",
         "pooled": "no",
         "plain": "0",  # so many hosts run with --plain-pool
         "from": "0.3.0"}  # the release that a sequence with `upgrade` starts on
RELEASES = {"0.3.0": "30dba99e", "0.4.0": "21175617"}
DRAWN = [kind for kind in KINDS.values() if kind.family]
FAMILY_SIZES = collections.Counter(kind.family for kind in DRAWN)
FAMILIES = sorted(FAMILY_SIZES)
COMPARED_WITH_DOCKER = ("code", "shape", "services")
FAULT_FAMILIES = ("power", "disk", "hiccup", "pressure", "pending", "latent")
FAULT_WEIGHT = 3  # the other steps also run to prepare faults, and have cluster tests of their own
UNUSED_WEIGHT = 10  # a short soak should try many steps before it repeats one
PAIR_WINDOW = 3  # two steps are a pair if the second is among the next three
LENGTH = 10


@dataclasses.dataclass(frozen=True)
class Sequence:
    start: dict[str, str]
    steps: list[str]

    def __str__(self) -> str:
        options = [f"{name}={value}" for name, value in self.start.items() if value != START[name]]
        return "\n".join([" ".join(["start", *options]), *self.steps]) + "\n"

    def has(self, name: str) -> bool:
        return any(name == first or (first == "measure" and name in rest[:1]) for first, *rest in map(str.split, self.steps))


def kind_of(line: str) -> Kind:
    return KINDS[line.split()[0]]


def parse(text: str) -> Sequence:
    lines = [" ".join(words) for line in text.splitlines() if (words := line.partition("#")[0].split())]
    if not lines or lines[0].split()[0] != "start":
        raise ValueError("the first step must be `start`")
    start = dict(word.partition("=")[::2] for word in lines[0].split()[1:])
    if unknown := sorted(start.keys() - START.keys() | {line.split()[0] for line in lines[1:]} - KINDS.keys()):
        raise ValueError(f"unknown steps or options: {' '.join(unknown)}")
    if start.get("from", START["from"]) not in RELEASES:
        raise ValueError(f"`from` must be one of {' '.join(RELEASES)}")
    return Sequence({**START, **start}, lines[1:])


class Coverage:
    """Counts ordered pairs of steps that ran on one cluster."""

    def __init__(self, runs: Iterable[list[str]] = ()) -> None:
        self.successors: dict[str, set[str]] = collections.defaultdict(set)  # of each kind
        self.families: collections.Counter[tuple[str, str]] = collections.Counter()
        self.used: set[str] = set()
        for names in runs:
            self.add(names)

    def add(self, names: list[str]) -> None:
        kinds = [KINDS[name] for name in names if name in KINDS and KINDS[name].family]
        self.used.update(names)
        for index, second in enumerate(kinds):
            for first in kinds[max(0, index - PAIR_WINDOW):index]:
                self.successors[first.name].add(second.name)
                self.families[first.family, second.family] += 1

    def weigh_family(self, recent: list[Kind], family: str) -> int:
        bonus = 2000 // FAMILY_SIZES[family]  # shared, so that a small family is not crowded out as others grow
        bonus *= FAULT_WEIGHT if family in FAULT_FAMILIES else 1
        opens_pair = any((family, then) not in self.families for then in FAMILIES)
        return 1 + bonus // 10 * opens_pair + bonus * sum((first.family, family) not in self.families for first in recent)

    def weigh(self, earlier: list[Kind], kinds: list[Kind]) -> list[int]:
        recent = earlier[-PAIR_WINDOW:]
        families = {family: self.weigh_family(recent, family) for family in FAMILIES}
        repeated = collections.Counter(name for first in recent for name in self.successors[first.name])
        used = self.used | {kind.name for kind in earlier}
        return [families[kind.family] * (1 if kind.name in used else UNUSED_WEIGHT) + 2 * (len(recent) - repeated.get(kind.name, 0))
                for kind in kinds]

    def report(self) -> str:
        rows = [f"{'first/then':<11}" + "".join(f"{family[:5]:>6}" for family in FAMILIES)]
        rows += [f"{first:<11}" + "".join(f"{self.families[first, then] or '-':>6}" for then in FAMILIES) for first in FAMILIES]
        pairs = sum(map(len, self.successors.values()))
        return "\n".join([*rows, f"pairs of families: {len(self.families)} of {len(FAMILIES) ** 2}; pairs of kinds: {pairs} "
                                 f"of {len(DRAWN) ** 2} ({100 * pairs // len(DRAWN) ** 2} %)"])


def draw_steps(rng: random.Random, coverage: Coverage, kinds: list[Kind], copies: str, overlap: float) -> Iterator[str]:
    drawn: list[Kind] = []
    latest = {"copies": f"copies {copies}"}
    faulty = False
    while len(drawn) < LENGTH:
        kind, = rng.choices(kinds, coverage.weigh(drawn, kinds))
        prepared = kind.family != "revert"  # a revert applies to the deploy just before it
        lines = [line for line in kind.needs if not prepared or latest.get(kind_of(line).name) != line]
        if lines and faulty:
            faulty = False
            yield "repair"
        lines.append(f"{kind.name} {rng.choice(kind.arguments)}".strip())
        drawn += map(kind_of, lines)
        latest.update((kind_of(line).name, line) for line in lines)
        yield from lines[:-1]
        yield lines[-1] + " &" * (kind.may_overlap and rng.random() < overlap)
        if kind.lasts and kind.name not in ("crash", "reboot", "revert-disk"):
            yield rng.choice(("wait 3", "wait 25", "hold", "hold"))
        faulty |= kind.lasts
        if faulty and (kind.then or rng.random() < 0.6):
            faulty = False
            yield "repair"
        yield from kind.then


def draw(seed: int, coverage: Coverage, with_docker: bool) -> Sequence:
    rng = random.Random(seed)
    start = {**START, "hosts": rng.choice("334"), "disks": rng.choice("12"), "migrate": rng.choice(("yes", "no")),
             "notes": rng.choice(["volume", "anonymous", *NOTES_MOUNTS])}
    if rng.random() < 0.08 and with_docker:
        edits = [kind for kind in DRAWN if kind.family in COMPARED_WITH_DOCKER]
        return Sequence({**start, "docker": "yes"}, list(draw_steps(rng, coverage, edits, "off", overlap=0)))
    start["copies"] = rng.choice(("off", "automatic", "automatic", "manual"))
    start["pooled"] = rng.choice(("yes", "yes", "no"))
    if rng.random() < 0.12:
        start.update(database="postgres", migrate="yes")
    sequence = Sequence(start, list(draw_steps(rng, coverage, DRAWN, start["copies"], overlap=0.2)))
    if sequence.has("synchronous") or sequence.has("upgrade-postgres"):
        start.update(database="postgres", migrate="yes")
    if sequence.has("missing-disk"):
        start["disks"] = "2"
    if sequence.has("upgrade"):
        start["from"] = rng.choice(list(RELEASES))
    if not sequence.has("upgrade") or start["from"] != "0.3.0":  # release 0.3.0 lacks the flag
        start["plain"] = rng.choice(("0", "0", "0", "2", start["hosts"]))
    if sequence.has("realm") and start["notes"] == "file":
        start["notes"] = "volume"
    if sequence.has("sync"):
        start["notes"] = "directory"
    return Sequence(start, sequence.steps)


def simpler(sequence: Sequence) -> Iterator[Sequence]:
    """Candidates with fewer steps, options or overlaps, the largest reductions first."""
    steps = sequence.steps
    for size in itertools.takewhile(bool, (len(steps) >> shift for shift in itertools.count())):
        for at in range(0, len(steps), size):
            yield Sequence(sequence.start, steps[:at] + steps[at + size:])
    for name, default in START.items():
        yield Sequence({**sequence.start, name: default}, steps)
    yield Sequence(sequence.start, [line.removesuffix(" &") for line in steps])


def shrink(sequence: Sequence, still_fails: Callable[[Sequence], bool]) -> Sequence:
    """Delta debugging: takes the first simpler candidate that still fails, until there is none."""
    tried = {str(sequence)}
    while True:
        for candidate in simpler(sequence):
            if str(candidate) not in tried:
                tried.add(str(candidate))
                if still_fails(candidate):
                    sequence = candidate
                    break
        else:
            return sequence
