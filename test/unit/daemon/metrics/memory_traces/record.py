#!/usr/bin/env python3
"""Records the memory of real Node, Python and PostgreSQL servers under load, for test_trend_traces.c.

    record.py SET    writes SET.txt beside this script; needs root, node and PostgreSQL, and takes about three minutes

Each line of the file is a name and SAMPLES values in KiB. A value is the memory that the kernel cannot reclaim without swap, as kithd
measures it: the anonymous and shared memory of all processes, with each page counted once. A sample follows a random number of requests,
so a busy machine records the same trace, only more slowly.

    leak      every request retains a little: an array that only grows, or prepared statements that are never deallocated
    cache     random keys fill a bounded LRU cache, or PostgreSQL's shared buffers
    sawtooth  requests leave garbage that only a full collection frees

The forecaster was developed with the two tuning sets. The set `holdout` was first replayed after that.
"""
import argparse
import glob
import http.client
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

SAMPLES = 600
INTERVAL_S = 0.25


@dataclass(frozen=True)
class Load:
    seed: int
    requests: int  # for each sample, on average
    rows: int  # objects that a request builds
    leaked: int  # how many of them a leak retains
    entries: int  # the capacity of a cache
    keys: int
    sessions: int  # live at a time; older ones are garbage
    buffers_mb: int
    connections: int


SETS = {
    "tuning": Load(seed=1, requests=2, rows=400, leaked=200, entries=250, keys=400, sessions=30, buffers_mb=32, connections=4),
    "second_tuning": Load(seed=2, requests=3, rows=250, leaked=70, entries=500, keys=1500, sessions=60, buffers_mb=48, connections=6),
    "holdout": Load(seed=3, requests=4, rows=300, leaked=120, entries=400, keys=900, sessions=45, buffers_mb=64, connections=5),
}

NODE = """
const [mode, ...numbers] = process.argv.slice(1), [rows, leaked, entries, sessions] = numbers.map(Number);
const kept = [], cache = new Map();
const server = require('http').createServer((request, response) => {
  const key = request.url;
  const value = cache.get(key) ?? Array.from({length: rows}, (_, id) => ({id, text: Buffer.alloc(200, key + id).toString('hex')}));
  if (mode == 'leak') kept.push(value.slice(0, leaked));
  if (mode == 'cache') {
    cache.delete(key);
    cache.set(key, value);
    if (cache.size > entries) cache.delete(cache.keys().next().value);
  }
  if (mode == 'sawtooth' && kept.push([value, Buffer.alloc(rows * 1000, 1)]) > sessions) kept.shift();
  response.end(JSON.stringify(value.slice(0, 10)));
}).listen(0, '127.0.0.1', () => console.log(server.address().port));
"""

PYTHON = """
import collections, functools, http.server, json, sys
mode, (rows, leaked, entries, sessions) = sys.argv[1], map(int, sys.argv[2:])
kept = collections.deque(maxlen=sessions if mode == "sawtooth" else None)

@functools.lru_cache(entries if mode == "cache" else 0)
def load(key):
    return [{"id": i, "text": f"{key}{i}".ljust(400), "tags": []} for i in range(rows)]

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        value = load(self.path)
        body = json.dumps(value[:10]).encode()
        if mode == "leak":
            kept.append(value[:leaked])
        if mode == "sawtooth":
            value += [value, b"x" * rows * 1000]  # a reference cycle
            kept.append(value)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)

server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
"""

Server = tuple[int, Callable[[random.Random], None]]  # its pid, and a function that sends it one request


@contextmanager
def running(*argv: str, user: str | None = None) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, user=user,
                          cwd="/") as process:
        try:
            yield process
        finally:
            process.terminate()


@contextmanager
def web_server(program: list[str], mode: str, load: Load) -> Iterator[Server]:
    with running(*program, mode, *map(str, (load.rows, load.leaked, load.entries, load.sessions))) as process:
        assert process.stdout
        port = int(process.stdout.readline())

        def request(rng: random.Random) -> None:
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
            connection.request("GET", f"/{rng.randrange(load.keys)}")
            connection.getresponse().read()
            connection.close()

        yield process.pid, request


@contextmanager
def postgres(mode: str, load: Load) -> Iterator[Server]:
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
    pages = load.buffers_mb * 128 * 3 // 2
    with tempfile.TemporaryDirectory() as data, ExitStack() as stack:
        shutil.chown(data, "postgres")
        subprocess.run([f"{programs}/initdb", "--no-sync", data], user="postgres", cwd="/", check=True, capture_output=True)
        table = f"create table t (id int primary key, pad text) with (fillfactor=10); insert into t select i, repeat('x', 500) " \
                f"from generate_series(1, {pages}) i; analyze t\n"
        subprocess.run([f"{programs}/postgres", "--single", "-F", "-D", data, "postgres"], input=table, text=True, user="postgres",
                       cwd="/", check=True, capture_output=True)
        buffers_mb = load.buffers_mb if mode == "cache" else 2
        server = stack.enter_context(running(f"{programs}/postgres", "-F", "-D", data, "-k", data, "-h", "",
                                             f"--shared_buffers={buffers_mb}MB", user="postgres"))
        subprocess.run(["timeout", "60", "sh", "-c", f"until {programs}/pg_isready -qh {data}; do sleep 1; done"], check=True)
        clients = [stack.enter_context(running(f"{programs}/psql", "-qAth", data, "-v", "ON_ERROR_STOP=1", user="postgres"))
                   for _ in range(load.connections)]

        def request(rng: random.Random) -> None:
            client, name = rng.choice(clients), f"q{rng.getrandbits(60)}"
            assert client.stdin and client.stdout
            ids = ",".join(str(rng.randrange(pages)) for _ in range(load.rows // 30))
            query = f"select count(pad) from t where id in ({ids});"
            print(f"prepare {name} as {query} execute {name};" if mode == "leak" else query, file=client.stdin, flush=True)
            int(client.stdout.readline())

        yield server.pid, request


def unreclaimable_kib(pid: int) -> int:
    try:
        lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
        children = subprocess_ids(pid)
    except (FileNotFoundError, ProcessLookupError):  # a worker of autovacuum has ended
        return 0
    return sum(int(line.split()[1]) for line in lines if line.startswith(("Pss_Anon:", "Pss_Shmem:"))) + \
        sum(map(unreclaimable_kib, children))


def subprocess_ids(pid: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def record(server: AbstractContextManager[Server], load: Load) -> list[int]:
    rng, values = random.Random(load.seed), []
    with server as (pid, request):
        start = time.monotonic()
        for sample in range(SAMPLES):
            for _ in range(rng.randint(0, 2 * load.requests)):
                request(rng)
            values.append(unreclaimable_kib(pid))
            time.sleep(max(0, start + (sample + 1) * INTERVAL_S - time.monotonic()))
    return values


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("set", choices=SETS)
    name = parser.parse_args().set
    load = SETS[name]
    servers = {f"{language}-{mode}": web_server(program, mode, load)
               for language, program in (("node", ["node", "-e", NODE]), ("python", [sys.executable, "-c", PYTHON]))
               for mode in ("leak", "cache", "sawtooth")}
    servers |= {f"postgres-{mode}": postgres(mode, load) for mode in ("leak", "cache")}
    with ThreadPoolExecutor(len(servers)) as pool:
        traces = list(pool.map(lambda server: record(server, load), servers.values()))
    lines = [" ".join([server, *map(str, trace)]) + "\n" for server, trace in zip(servers, traces)]
    Path(__file__).with_name(f"{name}.txt").write_text("".join(lines))


if __name__ == "__main__":
    main()
