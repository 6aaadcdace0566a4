"""The application that the operator deploys. It runs in containers, in the role that $APP_ROLE names.

web      the site. POST /orders/N and POST /notes/N store a number, and respond with all numbers of that store
worker   keeps the notes in SQLite, and follows the orders
migrate  changes the schema of the orders, and exits
db       a stand-in for PostgreSQL, which syncs each order to a file
cache    a service without state
"""
import contextlib
import http.client
import http.server
import json
import os
import queue
import signal
import socket
import socketserver
import sqlite3
import sys
import threading
import time
from pathlib import Path
from typing import Any

PORT = 8000
SHUTDOWN_S = 1.5  # a database writes a checkpoint before it exits
BACKFILL_BATCHES = 100
MIGRATION_S = {"backfill": 0, "good": 4, "slow": 20, "failing": 4, "doomed": 30}  # long enough for the scan of processes to see them
ROLE = os.environ["APP_ROLE"]
TIMEOUT_S = 30 if ROLE == "migrate" else 3  # a migration has a single attempt
RELEASE = json.loads(Path("/app/release.json").read_text())
POSTGRES = "PGPASSWORD" in os.environ
POOL_SIZE = 2
POOLED_TIMEOUT_S = 75  # database drivers have none by default
notes_lock = threading.Lock()
pool: "queue.Queue[Any]" = queue.Queue()  # None stands for a connection that is not open


def mark(number: object) -> str:
    """The text by which the operator finds a write on a disk. A page boundary can split only one of the two."""
    return f"<write {number}>" * 2


def post(connection: http.client.HTTPConnection, path: str) -> Any:
    connection.request("POST", path)
    response = connection.getresponse()
    if response.status != 200:
        raise OSError(response.read().decode())
    return json.load(response)


def call_service(name: str, path: str, timeout_s: float = TIMEOUT_S) -> Any:
    with contextlib.closing(http.client.HTTPConnection(name, PORT, timeout=timeout_s)) as connection:
        return post(connection, path)


def connect_database(timeout_s: float) -> Any:
    if POSTGRES:
        import psycopg2  # type: ignore[import]
        return psycopg2.connect(host=os.environ["APP_DATABASE"], user="postgres", connect_timeout=TIMEOUT_S)
    connection = http.client.HTTPConnection(os.environ["APP_DATABASE"], PORT, timeout=TIMEOUT_S)
    connection.connect()
    connection.sock.settimeout(timeout_s)
    return connection


def execute(connection: Any, statement: str, path: str) -> list[int]:
    if not POSTGRES:
        return list(post(connection, path))
    with connection, connection.cursor() as cursor:
        cursor.execute(f"SET idle_in_transaction_session_timeout = '{TIMEOUT_S}s'; SELECT pg_advisory_xact_lock(1);"
                       f"CREATE TABLE IF NOT EXISTS orders (id int, marker text); {statement}; SELECT id FROM orders")
        return [row[0] for row in cursor]


def execute_pooled(statement: str, path: str) -> list[int]:
    """A connection that was closed is replaced. One that hangs keeps its place in the pool."""
    try:
        connection = pool.get(timeout=TIMEOUT_S)
    except queue.Empty:
        raise OSError("timed out: the pool is exhausted") from None
    try:
        if connection:
            with contextlib.suppress(Exception):
                return execute(connection, statement, path)
        connection = None
        connection = connect_database(POOLED_TIMEOUT_S)
        return execute(connection, statement, path)
    finally:
        pool.put(connection)


def query_orders(statement: str = "SELECT", path: str = "/orders") -> list[int]:
    """Runs the statement on PostgreSQL, or posts the path to its stand-in. Returns all orders."""
    if os.environ.get("APP_POOLED"):
        return execute_pooled(statement, path)
    with contextlib.closing(connect_database(TIMEOUT_S)) as connection:
        return execute(connection, statement, path)


def append_record(number: str) -> list[int]:
    with open("/data/records", "a+", encoding="ascii") as file:
        if number:
            file.write(f"\n{number};{mark(number)}")  # a torn record lacks its semicolon
            file.flush()
            os.fsync(file.fileno())
        file.seek(0)
        return [int(line.partition(";")[0]) for line in file if ";" in line]


def insert_note(number: int) -> list[int]:
    if not notes_lock.acquire(timeout=TIMEOUT_S / 2):  # on a slow disk, requests whose clients have left would pile up
        raise TimeoutError("timed out in the queue")
    try:
        with contextlib.closing(sqlite3.connect("/state/notes.db")) as database, database:
            database.execute("PRAGMA synchronous = EXTRA")
            database.execute("CREATE TABLE IF NOT EXISTS notes (id int, marker text)")
            database.execute("INSERT INTO notes VALUES (?, ?)", (number, mark(number)))
            return [row[0] for row in database.execute("SELECT id FROM notes")]
    finally:
        notes_lock.release()


def resolves(name: str) -> bool:
    try:
        return bool(socket.gethostbyname(name))
    except OSError:
        return False


def observe() -> dict[str, Any]:
    """What a container can see of its surroundings."""
    stack = os.environ["APP_STACK"]
    return {"release": RELEASE, "variables": {name: value for name, value in os.environ.items() if name.startswith("APP_")},
            "settings": Path("/etc/app.conf").read_text(), "user": [os.getuid(), os.getgid()], "directory": os.getcwd(),
            "mounts": {path: os.access(path, os.W_OK) for path in ("/etc/app.conf", "/state", "/uploads") if os.path.exists(path)},
            "service-names": [name for name in ("db", "store", "web", "site", "worker", "cache") if resolves(name)],
            "container-names": resolves(f"{stack}-worker-1"), "network-names": resolves(f"worker.{stack}_default"),
            "resolver": [line for line in Path("/etc/resolv.conf").read_text().splitlines() if line.startswith("nameserver")]}


def route(path: str) -> Any:
    store, _, number = path[1:].partition("/")
    if store == "observe":
        return {ROLE: observe(), **(call_service("worker", path, 30) if ROLE == "web" else {})}
    if store == "notes":
        return insert_note(int(number)) if ROLE == "worker" else call_service("worker", path)
    if ROLE == "db":
        return append_record(number)
    return query_orders(f"INSERT INTO orders (id, marker) VALUES ({int(number)}, '{mark(number)}')", path)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1" if ROLE == "db" else "HTTP/1.0"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        """The page for the staff."""
        self.respond(401 if os.environ.get("APP_LOGIN") and "Authorization" not in self.headers else 200, "")

    def do_POST(self) -> None:
        try:
            status, body = 200, json.dumps(route(self.path))
        except Exception as error:
            status, body = 503, repr(error)
        self.respond(status, body)

    def respond(self, status: int, body: str) -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())


def exit_without_disk(directory: str) -> None:
    """As PostgreSQL does, the process exits when it cannot write."""
    with contextlib.suppress(OSError):
        while True:
            with open(f"{directory}/checkpoint", "wb", buffering=0) as file:
                file.write(bytes(4096))
                os.fsync(file.fileno())
            time.sleep(2)
    os._exit(1)


def follow_orders() -> None:
    while True:
        with contextlib.suppress(Exception):
            print(len(query_orders()), "orders", flush=True)
        time.sleep(10)


def migrate() -> None:
    kind = os.environ["APP_MIGRATION"].partition("-")[0]
    time.sleep(MIGRATION_S[kind])
    if kind in ("failing", "doomed"):
        sys.exit("the column exists already")
    for _ in range(BACKFILL_BATCHES if kind == "backfill" else 0):  # it needs the database throughout
        query_orders()
        time.sleep(0.1)
    query_orders(f"ALTER TABLE orders ADD COLUMN IF NOT EXISTS added_by_{RELEASE['number']} int")


def serve() -> None:
    if ROLE == "web" and RELEASE["crashes"]:
        sys.exit("ImportError: no module named checkout")
    if directory := {"db": "/data", "worker": "/state"}.get(ROLE):
        threading.Thread(target=exit_without_disk, args=(directory,), daemon=True).start()
    if ROLE == "worker":
        threading.Thread(target=follow_orders, daemon=True).start()
    for _ in range(POOL_SIZE):
        pool.put(None)
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("", PORT), Handler).serve_forever()


if __name__ == "__main__":
    signal.signal(signal.SIGALRM, lambda *_: os._exit(143 if ROLE == "migrate" else 0))
    signal.signal(signal.SIGTERM, lambda *_: signal.setitimer(signal.ITIMER_REAL, SHUTDOWN_S if ROLE == "db" else 0.05))
    signal.signal(signal.SIGUSR1, lambda *_: threading.Thread(target=os.execvp, args=("python3", ["python3", __file__])).start())
    migrate() if ROLE == "migrate" else serve()
