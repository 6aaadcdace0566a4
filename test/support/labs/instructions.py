"""Counts instructions with callgrind. Unlike a time, the count does not depend on the load of the machine."""
import os
import re
import shutil
import subprocess
import tempfile
from typing import Sequence

from cluster import Failed, Skipped

TUNABLES = (
    # With its fast bins, malloc does the work of many earlier calls of free() in some later call.
    "glibc.malloc.mxfast=0",
    # From some KiB on, memcpy and memset use one `rep` instruction, which callgrind counts once for each byte.
    "glibc.cpu.x86_rep_movsb_threshold=0x40000000", "glibc.cpu.x86_rep_stosb_threshold=0x40000000")


def callgrind(output: str, *options: str) -> list[str]:
    """The command that runs a program under callgrind. Dump number N is written to OUTPUT.N."""
    if not shutil.which("valgrind"):
        raise Skipped("no valgrind: scripts/setup long installs it")
    return ["env", "GLIBC_TUNABLES=" + ":".join(TUNABLES), "LD_BIND_NOW=1",
            "valgrind", "-q", "--tool=callgrind", "--vgdb=no", "--dump-line=no", "--callgrind-out-file=" + output, *options]


def take_dump(output: str, number: int) -> int:
    """The instructions of one dump, which is deleted."""
    path = "%s.%d" % (output, number)
    with open(path, "rb") as file:
        found = re.search(rb"^summary: (\d+)", file.read(), re.M)
    os.unlink(path)
    if not found:
        raise Failed("%s has no summary" % path)
    return int(found.group(1))


def count_inputs(program: str, function: str, inputs: Sequence[bytes]) -> list[int]:
    """The instructions that a replay program (test/fuzz/replay.c) spends in one function, for each input."""
    with tempfile.TemporaryDirectory(prefix="kith-") as directory:
        paths = [os.path.join(directory, "input%d" % n) for n in range(len(inputs))]
        for path, data in zip(paths, inputs):
            with open(path, "wb") as file:
                file.write(data)
        output = os.path.join(directory, "out")
        command = callgrind(output, "--toggle-collect=" + function, "--dump-after=LLVMFuzzerTestOneInput")
        done = subprocess.run([*command, program, *paths], capture_output=True, check=False)
        if done.returncode:
            raise Failed("%s: exit status %d: %s" % (program, done.returncode, done.stderr.decode(errors="replace")[-500:]))
        return [take_dump(output, n + 1) for n in range(len(inputs))]
