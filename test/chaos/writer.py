"""writer.py MODE LOG HOST SLOT [DATA]: the program of the workloads' services. Ten times a second it appends a line to LOG.

The line is "SLOT HOST PID NUMBER TIME". With MODE `fence` the number is $KITH_FENCE, and `deaf` also ignores SIGTERM. With `inplace`,
`rename` and `mmap` it is a counter in the directory DATA, written in that way first; the line is the acknowledgement.
"""
import mmap
import os
import signal
import sys
import time
from collections.abc import Iterator

WIDTH = 12
LINES_MAX = 72000  # two hours, in case its host is never cleaned up


def count(mode: str, path: str) -> Iterator[int]:
    fd = os.open(path, os.O_RDWR | os.O_CREAT)
    first = int(os.read(fd, WIDTH) or 0)
    os.pwrite(fd, b"%0*d" % (WIDTH, first), 0)
    page = mmap.mmap(fd, WIDTH)
    for number in range(first + 1, first + LINES_MAX):
        digits = b"%0*d" % (WIDTH, number)
        if mode == "inplace":
            os.pwrite(fd, digits, 0)
        elif mode == "mmap":
            page[:] = digits
        else:
            with open(path + ".new", "wb") as file:
                file.write(digits)
            os.rename(path + ".new", path)
        yield number


def main(mode: str, log: str, host: str, slot: str, data: str = "") -> None:
    out = os.open(log, os.O_WRONLY | os.O_APPEND)
    if mode == "deaf":
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    for number in count(mode, data + "/count") if data else [int(os.environ.get("KITH_FENCE", 0))] * LINES_MAX:
        os.write(out, f"{slot} {host} {os.getpid()} {number} {time.monotonic():.3f}\n".encode())
        time.sleep(0.1)


if __name__ == "__main__":
    main(*sys.argv[1:])
