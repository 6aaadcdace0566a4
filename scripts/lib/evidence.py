"""Keeps the latest result of each soak in test/soak-results.tsv, and decides whether the results permit a release.

    evidence.py run NAME COMMAND...    runs the soak's command, and records its result
    evidence.py resume NAME COMMAND... the same, but it keeps the soak's journal of finished tests
    evidence.py part NAME COMMAND...   inside a soak: runs one of its parts, unless the journal has its result
    evidence.py missing NAME...        prints those that lack evidence, each with the reason

A result names the commit that it tested, so a run in a modified checkout is not recorded. A run that was narrowed by a variable
such as $KITH_STEPS is recorded only if it fails. A run that was resumed names the commit on which it began.
"""
import datetime
import fcntl
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

import journal
import layers
import skips

RESULTS = "test/soak-results.tsv"
HEADER = "# Written by scripts/soak: the latest result of each soak.\n# soak\tresult\tcommit\tdate\tminutes\n"
PASSED, FAILED, INCOMPLETE = "passed", "failed", "incomplete"
NEUTRAL_VARIABLES = {"KITH_BUILD", "KITH_DATA", "KITH_IMAGES"}  # they say where things are, and not how much runs


class Record(NamedTuple):
    soak: str
    result: str
    commit: str
    date: str
    minutes: str


def git(*words: str) -> str | None:
    """None if it fails."""
    done = subprocess.run(["git", *words], cwd=layers.ROOT, capture_output=True, text=True, check=False)
    return None if done.returncode else done.stdout.strip()


def previous_release() -> str | None:
    lines = layers.read(layers.ROOT, "test/compat/released").splitlines()
    return lines[-1].split()[0] if lines else None


def read() -> dict[str, Record]:
    records = {}
    for number, line in enumerate(layers.read(layers.ROOT, RESULTS).splitlines(), 1):
        fields = line.partition("#")[0].split()
        if len(fields) == len(Record._fields) and fields[0] not in records:
            records[fields[0]] = Record(*fields)
        elif fields:
            sys.exit(f"{RESULTS}:{number}: expected one line for each soak, with its {', '.join(Record._fields[1:])}")
    return records


def write(record: Record) -> None:
    with open(os.path.join(layers.ROOT, RESULTS), "r+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # soaks may run in parallel
        records = {**read(), record.soak: record}
        file.write(HEADER + "".join("\t".join(row) + "\n" for row in sorted(records.values())))
        file.truncate()


def head() -> str:
    return git("rev-parse", "--short=12", "HEAD") or ""


def is_unmodified(commit: str) -> bool:
    others = ["--", ".", ":!" + RESULTS]
    return git("status", "--porcelain", *others) == "" and git("diff", "--name-only", commit, *others) == ""


def narrowing_variables() -> list[str]:
    return sorted(key for key in os.environ if key.startswith("KITH_") and key not in NEUTRAL_VARIABLES)


def note_test(finished: journal.Journal, test: str, passed: bool, commit: str) -> None:
    """A single test counts under the same conditions as a whole soak."""
    if is_unmodified(commit) and not (passed and narrowing_variables()):
        finished.add(test, passed, commit)


def run_part(name: str, command: list[str]) -> int:
    """For a soak that does not go through scripts/test. With `scripts/soak --unrecorded`, there is no journal."""
    if journal.VARIABLE not in os.environ:
        return subprocess.call(command)
    finished, commit = journal.Journal(Path(os.environ.pop(journal.VARIABLE))), head()
    passed = finished.results(commit).get(name)
    if passed is not None:
        print(f"{name} has passed already" if passed else f"failed: {name}, earlier on this commit. Commit a fix, or begin a new run")
        return int(not passed)
    passed = subprocess.call(command) == 0
    note_test(finished, name, passed, commit)
    return int(not passed)


def result_of(command: list[str], finished: journal.Journal) -> str:
    """Passes the output on. A soak exits with 0 although it skips what the machine cannot run."""
    skipped = False
    environment = {**os.environ, "CI": "true", "PYTHONUNBUFFERED": "1", journal.VARIABLE: str(finished.path)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", env=environment) as soak:
        try:
            for line in soak.stdout or ():
                print(line, end="", flush=True)
                skipped |= not all(map(skips.is_allowed_anywhere, skips.found_in(line, 0)))
        except KeyboardInterrupt:
            print(soak.communicate()[0], end="")  # it has the signal too, and cleans up
            raise
    if soak.returncode not in (0, layers.SKIPPED):
        return FAILED
    return INCOMPLETE if skipped or soak.returncode else PASSED


def open_journal(name: str, resume: bool) -> journal.Journal:
    path = Path(layers.ROOT, "build", f"soak-{name}.journal")
    if not resume:
        path.unlink(missing_ok=True)
    finished = journal.Journal(path)
    for commit in {entry.commit for entry in finished.entries}:
        if not is_ancestor(commit, "HEAD"):
            sys.exit(f"soak {name} cannot resume: it ran on {commit}, which is not in the history of this commit")
    return finished


def run(name: str, command: list[str], resume: bool) -> int:
    finished = open_journal(name, resume)
    commit, start = head(), time.monotonic() - sum(entry.seconds for entry in finished.entries)
    first_commit = finished.entries[0].commit if finished.entries else commit
    was_unmodified = is_unmodified(commit)
    narrowed = narrowing_variables()
    result = result_of(command, finished)
    if not was_unmodified or not is_unmodified(commit):
        note = "not recorded, because the checkout was modified"
    elif narrowed and result != FAILED:
        note = "not recorded, because of $" + " and $".join(narrowed)
    else:
        today = datetime.datetime.now(datetime.UTC).date()
        write(Record(name, result, first_commit, str(today), f"{(time.monotonic() - start) / 60:.1f}"))
        note = "recorded in " + RESULTS
        if result == PASSED:  # or a later --resume would record a pass without running anything
            finished.path.unlink(missing_ok=True)
    print(f"soak {name}: {result}; {note}", flush=True)
    return int(result == FAILED)


def is_ancestor(commit: str, of: str) -> bool:
    return git("merge-base", "--is-ancestor", commit, of) is not None


def objection(record: Record | None) -> str | None:
    """Why this is no evidence for a release of HEAD."""
    release = previous_release()
    if not record:
        return "has never run"
    if not is_ancestor(record.commit, "HEAD"):
        return f"ran on {record.commit}, which is not in the history of this commit"
    if release and (is_ancestor(record.commit, release) or not is_ancestor(release, record.commit)):
        return "has not run since the previous release"
    if record.result != PASSED:
        return f"{'has skipped steps' if record.result == INCOMPLETE else 'has failed'} on {record.commit}"
    return None


def main(arguments: list[str]) -> int:
    match arguments:
        case ["run" | "resume" as verb, name, *command] if command:
            return run(name, command, resume=verb == "resume")
        case ["part", name, *command] if command:
            return run_part(name, command)
        case ["missing", *names] if names:
            records = read()
            for name in names:
                if reason := objection(records.get(name)):
                    print(name, reason)
            return 0
    sys.exit(__doc__)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
