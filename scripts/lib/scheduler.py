"""Runs jobs in parallel, the longest first, without starving those that depend on timing.

There are two kinds of job:

- A real-time job, such as a test of a real cluster, mostly waits, and fails if it gets no CPU when it needs one.
  Real-time jobs start while the sum of their average CPU use stays below a share of the machine.
- A batch job, such as a compiler or a simulation, only computes. One runs for each CPU. It has a low priority while
  real-time jobs run or can start, and uses what they leave. Otherwise it has the normal priority, because at a low one
  any other busy process on the machine would starve it, and with it the jobs that wait for it.
"""
import contextlib
import dataclasses
import os
import select
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator

REAL_TIME_SHARE = 0.6  # of the CPUs. The rest absorbs the bursts that an average hides
REAL_TIME_JOBS_PER_CPU = 5
BATCH_NICE = 10
CLEANUP_S = 60  # from the SIGINT at a job's timeout until SIGKILL


@dataclasses.dataclass
class Job:
    name: str
    command: list[str]
    directory: str
    timeout_s: float
    real_time: bool = False
    environment: dict[str, str] = dataclasses.field(default_factory=dict)  # in addition to this process's
    after: tuple[str, ...] = ()  # jobs that must succeed first
    lock: str = ""  # jobs with the same lock never run at the same time
    seconds: float = 1  # expected duration
    cpu_seconds: float = 1

    @property
    def load(self) -> float:
        """The average number of CPUs that it uses."""
        return self.cpu_seconds / self.seconds


@dataclasses.dataclass
class Result:
    job: Job
    status: int
    output: str  # stdout and stderr
    seconds: float = 0
    cpu_seconds: float = 0  # of the job's process, and of the descendants that were waited for


class Running:
    """A job's process, in a session of its own so that a timeout can kill all that it started."""

    def __init__(self, job: Job, low_priority: bool) -> None:
        self.job = job
        self.low_priority = low_priority
        self.output = tempfile.TemporaryFile()
        self.started = time.monotonic()
        self.timed_out = False
        command = ["nice", "-n", str(BATCH_NICE), *job.command] if low_priority else job.command
        try:  # a shell's background job ignores SIGINT, and the job would inherit that
            self.process = subprocess.Popen(command, cwd=job.directory, env={**os.environ, **job.environment},
                                            stdin=subprocess.DEVNULL, stdout=self.output, stderr=subprocess.STDOUT,
                                            start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        except OSError:
            self.output.close()
            raise
        self.pidfd = os.pidfd_open(self.process.pid)
        if low_priority:
            self.set_autogroup_nice(BATCH_NICE)

    def set_autogroup_nice(self, nice: int) -> None:
        """With autogroups, Linux shares the CPUs between sessions, and nice(1) counts only within one: sched(7)."""
        with contextlib.suppress(OSError), open(f"/proc/{self.process.pid}/autogroup", "w", encoding="ascii") as file:
            file.write(str(nice))

    def set_priority(self, low: bool) -> None:
        if low != self.low_priority:
            self.low_priority = low
            nice = BATCH_NICE if low else 0
            self.set_autogroup_nice(nice)
            with contextlib.suppress(PermissionError, ProcessLookupError):  # a higher priority needs CAP_SYS_NICE
                os.setpriority(os.PRIO_PGRP, self.process.pid, os.nice(0) + nice)

    def fileno(self) -> int:
        return self.pidfd

    def signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def enforce_timeout(self) -> None:
        """Daemons have sessions of their own, so only the test can stop them. Python also prints where it was interrupted."""
        overdue_s = time.monotonic() - self.started - self.job.timeout_s
        if overdue_s > 0 and not self.timed_out:
            self.timed_out = True
            self.signal(signal.SIGINT)
        elif overdue_s > CLEANUP_S:
            self.signal(signal.SIGKILL)

    def result(self) -> Result:
        if self.timed_out:
            self.signal(signal.SIGKILL)  # the rest of its process group
        _, status, usage = os.wait4(self.process.pid, 0)
        self.process.returncode = os.waitstatus_to_exitcode(status)
        os.close(self.pidfd)
        with self.output:
            self.output.seek(0)
            output = self.output.read().decode(errors="replace")
        if self.timed_out:
            output += f"\nkilled after the timeout of {self.job.timeout_s:g} s\n"
        return Result(self.job, self.process.returncode or int(self.timed_out), output, time.monotonic() - self.started,
                      usage.ru_utime + usage.ru_stime)


def fits(job: Job, running: list[Job], cpus: int) -> bool:
    """Whether the machine has room for the job. The first job of each kind always fits."""
    same_kind = [other for other in running if other.real_time == job.real_time]
    if not job.real_time:
        return len(same_kind) < cpus
    load = job.load + sum(other.load for other in same_kind)
    return not same_kind or (len(same_kind) < REAL_TIME_JOBS_PER_CPU * cpus and load <= REAL_TIME_SHARE * cpus)


def next_job(waiting: list[Job], running: list[Job], succeeded: set[str], cpus: int) -> Job | None:
    """The job to start now. One that does not fit holds back the later ones of its kind, or it might never fit."""
    locks = {job.lock for job in running if job.lock}
    ready = [job for job in waiting if succeeded.issuperset(job.after) and job.lock not in locks]
    for real_time in (True, False):
        first = next((job for job in ready if job.real_time == real_time), None)
        if first and fits(first, running, cpus):
            return first
    return None


def in_order(jobs: list[Job]) -> list[Job]:
    """First the jobs that others wait for, then the longest."""
    needed = {name for job in jobs for name in job.after}
    return sorted(jobs, key=lambda job: (job.name not in needed, -job.seconds))


def has_real_time(waiting: list[Job], running: list[Running], succeeded: set[str]) -> bool:
    return (any(job.real_time and succeeded.issuperset(job.after) for job in waiting)
            or any(process.job.real_time for process in running))


def run(jobs: list[Job], cpus: int) -> Iterator[Result]:
    """Yields one result for each job, as it ends. A job that cannot be started, or whose prerequisite failed, fails."""
    waiting = in_order(jobs)
    running: list[Running] = []
    succeeded: set[str] = set()
    try:
        while True:
            while job := next_job(waiting, [process.job for process in running], succeeded, cpus):
                waiting.remove(job)
                try:
                    running.append(Running(job, low_priority=not job.real_time and has_real_time(waiting, running, succeeded)))
                except OSError as error:
                    yield Result(job, 1, f"cannot start {job.command[0]}: {error.strerror}")
            if not running:
                break
            for process in select.select(running, [], [], 1)[0]:
                running.remove(process)
                result = process.result()
                if result.status == 0:
                    succeeded.add(result.job.name)
                yield result
            real_time = has_real_time(waiting, running, succeeded)
            for process in running:
                process.enforce_timeout()
                process.set_priority(low=real_time and not process.job.real_time)
    finally:
        for process in running:  # Ctrl-C does not reach other sessions
            process.signal(signal.SIGINT)
    for job in waiting:
        yield Result(job, 1, "not run, because it needs " + ", ".join(sorted(set(job.after) - succeeded)))
