"""The downtime of `kith import docker` and `kith export docker`, beside that of `docker compose restart`.

The project is MariaDB and a web server with the four kinds of mount. A client writes to both throughout. A fifth of the
data are in the table that it writes to, so that a large file changes until the switch."""
import argparse
import functools

from bench_rows import Rows
from cluster import expect, wait
from docker_lab import DockerHost, Site, Visitor, describe_tree, fill_tree, mariadb_service, query_mariadb

MEGABYTES = 1024
ROUNDS = 3
TABLE_SHARE = 5  # the table has a fifth of the data
ROW_BYTES = 4000  # four rows fill a page of InnoDB
EXTRA_DOWNTIME_MAX_S = 5


def write_both(site: Site, number: int) -> bool:
    return query_mariadb(site.host, "INSERT INTO writes (n) VALUES (%d)" % number) and site.write(number)


def run_statement(site: Site, statement: str) -> str:
    return site.inside("mariadb", "--user=wiki", "--skip-column-names", "--execute=" + statement, "wiki", service="db")


def fill_table(site: Site, megabytes: int) -> None:
    """The rows have negative numbers. A restart flushes them, so that the first measured one does not pay for that."""
    rows = megabytes * 256 + 1
    run_statement(site, "INSERT INTO writes SELECT CAST(seq AS SIGNED) - %d, REPEAT(MD5(seq), %d) FROM seq_1_to_%d"
                  % (rows + 1, ROW_BYTES // 32, rows))
    site.compose("restart", "--timeout=120", "db")
    wait("MariaDB", lambda: query_mariadb(site.host, "DO 1"), 180)
    size = int(site.inside("stat", "--format=%s", "/var/lib/mysql/wiki/writes.ibd", service="db"))
    expect("the table's %d bytes reach %d MB" % (size, megabytes), size >= megabytes << 20, True)


def count_lost_rows(site: Site, visitor: Visitor) -> int:
    rows = run_statement(site, "SELECT n FROM writes WHERE n > 0")
    return len(set(visitor.acknowledged) - set(map(int, rows.split())))


def measure_round(host: DockerHost, name: str, megabytes: int) -> dict[str, float]:
    """The longest time between two acknowledged writes during each command. It fails if a write or a file is lost."""
    site = Site(host, name, {"depends_on": ["db"]}, services={"db": mariadb_service()}).up()
    wait("MariaDB", lambda: query_mariadb(host, "CREATE TABLE IF NOT EXISTS writes (n INT PRIMARY KEY, filler BLOB)"), 180)
    fill_table(site, megabytes // TABLE_SHARE)
    fill_tree(site.root() / "named/files", megabytes - megabytes // TABLE_SHARE)
    files = describe_tree(site.root() / "named/files")
    host.import_image(name + ":latest", "2")
    commands = {"restart": functools.partial(site.compose, "restart"),
                "rehearsal": functools.partial(host.kith, "import", "docker", name, "--rehearse"),
                "import": functools.partial(host.kith, "import", "docker", name),
                "export": functools.partial(host.kith, "export", "docker", name)}
    gaps_s = {}
    for case, command in commands.items():
        with Visitor(functools.partial(write_both, site)) as visitor:
            command()
        gaps_s[case] = visitor.longest_gap_s()
        site.expect_writes(visitor)
        expect("rows that the %s has lost" % case, count_lost_rows(site, visitor), 0)
        expect("owners, modes and times after the " + case, describe_tree(site.root() / "named/files"), files)
        expect("the image after the " + case, site.inside("cat", "/version"), "1")
    site.remove()
    host.docker("volume", "prune", "--force")
    return gaps_s


def docker_moves(options: argparse.Namespace) -> Rows:
    rows, megabytes = Rows(options.name), options.megabytes or MEGABYTES
    with DockerHost(mariadb=True) as host:
        rows.peer = host.engine.version()
        for number in range(options.rounds or ROUNDS):
            gaps_s = measure_round(host, "wiki%d" % number, megabytes)
            for case in ("rehearsal", "import", "export"):
                row = rows.row(case, "downtime with %d MB, beside a restart" % megabytes, "s", versus=True)
                row.kith_values.append(gaps_s[case])
                row.peer_values.append(gaps_s["restart"])
                rows.add(case, "longer than a restart", "s", gaps_s[case] - gaps_s["restart"], EXTRA_DOWNTIME_MAX_S)
    return rows
