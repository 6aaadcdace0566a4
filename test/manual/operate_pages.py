"""docs/guides/operate."""
import json
import pathlib
import time

from cluster import ROOT, expect
from lab import PACKAGES
from page import scenario
from projects import DATABASE, PROCESS, WEB, deploy, enter, expect_rows, lose, write_rows


def on_first_host(page, lab):
    page.terminal = lab.terminal("a")
    page.do("export TOKEN=$(cat /var/lib/kith/http.token)")


@scenario("docs/guides/operate/alerting.md")
def alerting(page, _lab):
    receivers = "test/cluster/observability/long_receivers.py"  # which has mocks of the services
    page.delegate("kith alerts add phone", receivers)
    page.delegate("kith alerts test", receivers)
    page.do("kith run /dev/stdin", "service: web\njob: manual\nrun: {exec: [/bin/false]}\n", status=1)
    page.run("kith alerts ", shows="job-failed", retry_s=60)
    page.start("kith alerts -f").await_output("job-failed").stop()
    page.save("body.json", "{{title}}")
    page.do("echo 'Bearer abc' > token.txt")
    for start in ("kith alerts add tickets", "kith alerts add monitor"):  # their names do not exist
        page.do(page.take(start).text + " --force")
    page.save("rules.yml", "slow-checks")
    page.until("kith alerts ack")
    page.replacements["5f2c"] = page.query("alerts")[0]["id"][:4]
    page.run("kith alerts silences", shows="planned maintenance")
    page.replacements["ID"] = page.query("alerts silences")[0]["id"]


@scenario("docs/guides/operate/logs.md")
def logs(page, _lab):
    for name in ("web", "api"):
        page.apply(page.block("logs: {size").replace("service: web", "service: " + name))
    page.run("kith logs web ", shows="started", retry_s=30)
    page.start("kith logs web -f").await_output("started").stop()
    page.run("kith logs web -o json", shows='"stream":"stdout"')
    page.run("kith cluster telemetry set --logs journald")
    page.apply(page.block("logs: {size").replace("service: web", "service: late"))
    page.await_output("kith cluster telemetry", " ok ")


@scenario("docs/guides/operate/auto-remediation.md")
def auto_remediation(page, _lab):
    page.run("kith cluster heal --all")
    page.save("flows.yaml", "flows:")
    page.replacements["FILE"] = "flows.yaml"
    for text in ("kith cluster heal validate FILE", "kith cluster heal flows FILE"):
        page.inline(text)
    page.inline("kith cluster heal flows --file", shows="budget: 5")


@scenario("docs/guides/operate/backup-restore.md")
def backup_restore(page, lab):
    lab.provide_images("postgres:16")
    page.run("kith backups init")
    compose = page.block("services:") + "volumes: {rows: {}}\n"
    deploy(page, "staging", compose)
    deploy(page, "shop", compose)
    page.do("cp ~/.ssh/id_ed25519 backup-key")
    write_rows(page, "shop-db", "saved")
    page.replacements["SERVICE"] = "shop-db"
    for text in ("kith backups run SERVICE", "kith backups ls SERVICE"):
        page.inline(text)
    page.run("restic", shows="volume-rows")
    page.replacements.update({"4f8a1c02": page.query("backups ls shop-db")[-1]["id"][:8],
                              "2026-12-24 18:00": time.strftime("%F %H:%M", time.gmtime(time.time() + 60))})
    for _ in range(3):
        write_rows(page, "shop-db", "lost")
        page.run("kith restore -p shop db")
        expect_rows(page, "shop-db", "saved")
    page.run("kith restore -p staging")
    expect_rows(page, "staging-db", "saved")
    page.run("kith backups files", shows="rows")
    page.run("kith backups restore-file", shows="restored from")
    page.await_output("kith exec shop-db -- cat /var/lib/postgresql/data/rows.old", "saved")
    page.run("kith restore --drill -p shop", shows="the drill passed")
    page.inline("kith stacks -o wide", shows="passed at")
    page.run("kith restore --drill -p shop db", shows="the drill passed")
    deploy(page, "blog", compose.replace("backup: {to: /mnt/backups, every: 1h}", "{}") + page.block("drill: weekly"))
    page.await_output("kith stacks -o wide | grep '^blog '", "passed at", 180)


@scenario("docs/guides/operate/postgres-restore.md", servers=1, setup=False)
def postgres_restore(page, _lab):
    for start in ("kith restore -p shop", "kith deploy", "kith restore -p staging"):  # the lab's images have no PostgreSQL
        page.delegate(start, "test/cluster/data/long_postgres_restore.py")


@scenario("docs/guides/operate/patroni.md")
def patroni(page, _lab):
    page.terminal.write("role.yaml", pathlib.Path(ROOT, "deploy/examples/patroni/role.yaml").read_text())
    for start in ("kith deploy", "kith exec"):  # the image needs a Debian mirror
        page.delegate(start, "test/bench/bench_patroni.py")


@scenario("docs/guides/operate/postgres.md")
def postgres(page, _lab):
    for start in ("kith volumes", "kith volume promote"):  # the lab's images are stand-ins
        page.delegate(start, "test/cluster/data/long_postgres_sync.py")


@scenario("docs/guides/operate/dashboard.md")
def dashboard(page, lab):
    tunnel = page.start("kith dashboard").await_output("Ctrl-C")
    page.await_output("curl --compressed http://127.0.0.1:5486/ui/", "<html")
    token = page.run("sudo cat", on=lab.terminal("a", "admin")).strip()
    page.await_output("curl -H 'Authorization: Bearer %s' http://127.0.0.1:5486/api/v1/whoami" % token, "admin")
    tunnel.stop()


@scenario("docs/guides/operate/drain-a-host.md")
def drain_a_host(page, lab):
    lab.provide_images("example/web:1", "postgres:16")
    page.apply(WEB % ("web", 3))
    deploy(page, "shop", DATABASE % "{}")
    write_rows(page, "shop-db", "kept")
    for _ in range(2):
        page.do("kith volume move shop_rows b --wait")
        page.run("kith host drain")
        expect("instances on b", [i for i in page.query("instances") if i["node_name"] == "b"], [])
        page.until("kith host drain" if page.pending[1:] else None)
    page.inline("apt purge kith", on=lab.terminal("b"), stdin="y\n")
    page.inline("kith status", retry_s=60)
    expect_rows(page, "shop-db", "kept")


@scenario("docs/guides/operate/hosts.md")
def hosts(page, lab):
    page.run("kith cluster firewall on")
    page.inline("kith cluster firewall", shows="198.51.100.0/24")
    page.inline("kith status", retry_s=60)
    page.inline("kith cluster firewall off")


@scenario("docs/guides/operate/reboots.md")
def reboots(page, lab):
    page.apply(PROCESS % "web")
    page.run("kith host reboot --all --dry-run", shows="the order is")
    page.delegate("kith host reboot --all", "test/cluster/data/long_reboots.py")
    page.run("sudo apt install", on=lab.terminal("a", "admin"), stdin="y\n")
    page.run("kith host reboot window", shows="the window")
    page.inline("kith host reboot window off")


@scenario("docs/guides/operate/forecasting.md")
def forecasting(page, lab):
    on_first_host(page, lab)
    page.apply(PROCESS % "web" + "ingress: shop.example\n")
    page.terminal.start("for n in $(seq 300); do curl -s shop.example; sleep 0.5; done")
    page.run("kith metrics forecast web", retry_s=180)
    page.run("curl", shows='"forecast"')
    page.save("rules.yml", "odd-load")
    page.do("kith alerts rules rules.yml")


@scenario("docs/guides/operate/monitoring.md")
def monitoring(page, lab):
    lab.provide_nats(lab.host("a"))
    lab.host("a").do("echo 'messages: on' >> /etc/kith/kithd.yaml && systemctl restart kithd")
    on_first_host(page, lab)
    page.await_output("kith bus queue create mail", "")
    page.apply(PROCESS % "web" + "count: 3\nplace: {apart: true}\n" + page.block("sla:"))
    page.replacements["01M8..."] = next(i["id"] for i in page.query("instances web") if i["node_name"] == "a")
    for start in ("kith top", "kith metrics plot web", "kith metrics plot h1", "kith metrics plot queue"):
        page.run(start, retry_s=90)
    page.run("curl")
    page.inline("kith metrics report", shows="web", retry_s=60)
    shown = json.loads(page.block('"from_ms"'))
    found = json.loads(page.do("curl -s 'http://127.0.0.1:5486%s'" % page.block("GET /api").split()[1]))
    expect("fields that the response lacks", (set(shown) - set(found), set(shown["series"][0]) - set(found["series"][0])), (set(), set()))


@scenario("docs/guides/operate/rotate-keys.md", servers=4)
def rotate_keys(page, lab):
    page.do("kith setup root@d")
    page.apply(PROCESS % "web")
    lose(page, lab, "d")
    page.replacements["h7"] = "d"
    page.run("kith cluster keys", retry_s=30)
    page.await_output("kith status", "")


@scenario("docs/guides/operate/postgres-upgrades.md", servers=1, setup=False)
def postgres_upgrades(page, _lab):
    """The stand-ins of this lab are not PostgreSQL."""
    for command in ("kith deploy", "kith exec"):
        page.delegate(command, "test/cluster/data/long_postgres_upgrade.py")


@scenario("docs/guides/operate/snapshots.md")
def snapshots(page, lab):
    lab.provide_images("postgres:16")
    deploy(page, "production", DATABASE % "{data: {snapshots: 5}}")
    write_rows(page, "production-db", "before")
    page.run("kith deploy")
    expect_rows(page, "staging-db", "before")
    page.replacements.update({"NAME": "production_rows", "SERVICE [VERSION]": "production-db"})
    page.do("sed -i 's/^    x-kith/    environment: {NEW: version}\\n&/' compose.yaml && kith deploy")
    write_rows(page, "production-db", "after")
    page.inline("kith volume snapshot NAME")
    page.inline("kith service rollback SERVICE [VERSION] --with-data")
    expect_rows(page, "production-db", "before")
    page.inline("kith volume snapshots NAME", shows="update")


@scenario("docs/guides/operate/standby-copies.md")
def standby_copies(page, lab):
    lab.provide_images("postgres:16")
    enter(page, "shop", page.block("services:") + "volumes: {rows: {}}\n")
    page.do("kith volume create shop_rows --stack shop --host c && kith deploy")
    page.run("kith volumes", varying=("HOST", "SIZE", "COPIES"), retry_s=60)
    page.do("sed -i 's/every: 10s/every: 1s, failover: manual/; s/copies: 1/copies: 2/' compose.yaml && kith deploy")
    write_rows(page, "shop-db", "copied")
    page.await_output("kith volumes | grep -o '([0-9]s)' | wc -l", "2")
    page.do("sleep 5")
    lose(page, lab, "c")
    page.run("kith volume promote")
    expect_rows(page, "shop-db", "copied")
    [volume] = page.query("volumes shop")
    page.do("sleep 5")
    lose(page, lab, volume["host"])
    page.run("kith volume promote")
    expect_rows(page, "shop-db", "copied")


@scenario("docs/guides/operate/undo-changes.md")
def undo_changes(page, _lab):
    for name in ("web", "old-api"):
        page.apply(PROCESS % name)
    page.do("kith scale web 2 --wait")
    page.replacements["ID"] = page.query("commands")[0]["id"]
    page.run("kith change undo")
    expect("the count", [s["count"] for s in page.query("services") if s["name"] == "web"], [1])
    for name in ("db", "api"):
        page.terminal.write(name + ".yaml", PROCESS % name)
    page.save("release.yaml", "batch: release-7")
    page.inline("kith change batch release.yaml --wait")
    page.run("kith service rename")
    for text in ("kith service blame web", "kith debug refs store", "kith cluster state", "kith cluster state stale",
                 "kith cluster state migrate", "kith cluster state collect", "kith restart web --depends ID --deadline 10m"):
        page.inline(text)


def repack(page, suffix):
    """The same programs as a later package, which `kith setup` takes for another build."""
    page.do("dpkg-deb -R %s/kith_*.deb new && sed -i '/^Version/s/$/+%s/' new/DEBIAN/control && echo %s >> new/usr/sbin/kithd"
            " && rm kith_*.deb && dpkg-deb -Z none -b new . && rm -r new" % (PACKAGES, suffix, suffix))


@scenario("docs/guides/operate/upgrade.md")
def upgrade(page, lab):
    page.apply(PROCESS % "web" + "count: 3\n")
    before = {i["pid"] for i in page.query("instances")}
    repack(page, "1")
    page.run("kith setup")
    expect("versions", [host.do("dpkg-query -W kith")[-2:] for host in lab.servers], ["+1"] * 3)
    repack(page, "2")
    page.do("scp kith_*.deb a:")
    page.run("apt install", on=lab.terminal("a"))
    page.run("kith members", on=lab.terminal("a"), retry_s=30)
    page.run("kith status", retry_s=30)
    expect("the processes of the service", {i["pid"] for i in page.query("instances")}, before)
