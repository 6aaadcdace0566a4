"""scripts/bench profile: what sampling at 99 Hz costs a program in C and one in Python, beside `perf record`, and what is named first."""
import argparse
import json
import os
import shutil
import statistics
import subprocess
import tempfile
import time

from bench_rows import Rows
from layers import ROOT

PROFILER = os.path.join(ROOT, "build/kith-profile")
PROGRAMS = {"C": [os.path.join(ROOT, "build/test/hot-program"), "40"],
            "Python": ["/usr/bin/python3", os.path.join(ROOT, "test/cluster/add_ons/hot_program.py"), "15"]}
BURSTS = 6  # of about 50 ms each, on either side of a pair
SETTLE_S = 0.15  # until a profiler has attached
PAIRS = 40


def processor_s(program: "subprocess.Popen[str]") -> float:
    """What a burst of the same work takes it. The kernel's time for samples is in that."""
    assert program.stdin and program.stdout
    program.stdin.write("\n" * BURSTS)
    program.stdin.flush()
    return statistics.median(float(program.stdout.readline().split()[0]) for _ in range(BURSTS))


def overhead(program: "subprocess.Popen[str]", command: list[str]) -> float:
    """In percent, beside the bursts just before and after."""
    before = processor_s(program)
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as profiler:
        time.sleep(SETTLE_S)
        during = processor_s(program)
        profiler.terminate()
    return 100 * (2 * during / (before + processor_s(program)) - 1)


def named(rows: Rows, case: str, command: list[str]) -> None:
    """Of the program that never pauses: which function leads, and what the profiler itself takes."""
    with subprocess.Popen(command) as program:
        try:
            time.sleep(0.5)
            with subprocess.Popen([PROFILER, str(program.pid), "10000"], stdout=subprocess.PIPE, text=True) as profiler:
                assert profiler.stdout
                stacks = json.load(profiler.stdout)["cpu"]
                usage = os.wait4(profiler.pid, 0)[2]
        finally:
            program.kill()
    hot = sum(us for stack, us in stacks.items() if stack.split(";")[-1].startswith("hot_function "))
    rows.add(case, "samples outside a function that takes 75 %", "%", 100 - 100 * hot / sum(stacks.values()), must=49)
    rows.add(case, "kith-profile itself, of one core", "%", 10 * (usage.ru_utime + usage.ru_stime))


def profile(options: argparse.Namespace) -> Rows:
    perf = shutil.which("perf")
    rows = Rows(options.name, "perf record" if perf else None)
    for case, command in PROGRAMS.items():
        named(rows, case, command[:-1])
        row = rows.row(case, "overhead at 99 Hz", "%", must=2, versus=bool(perf), own=True)
        with tempfile.TemporaryDirectory() as folder, \
                subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
            for _ in range(options.rounds or PAIRS):
                row.kith_values.append(overhead(program, [PROFILER, str(program.pid), "60000"]))
                if perf:
                    row.peer_values.append(overhead(program, [perf, "record", "-q", "-B", "-N", "-e", "task-clock", "-F", "99",
                                                              "--call-graph", "dwarf",
                                                              "-o", os.path.join(folder, "perf.data"), "-p", str(program.pid)]))
    return rows
