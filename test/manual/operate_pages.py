"""docs/guides/operate."""
import json
import pathlib
import re
import threading
import time

from cluster import ROOT, expect
from lab import PACKAGES
from manual import HOST_NAMES
from page import Page, scenario
from projects import DATABASE, PROCESS, WEB, deploy, enter, expect_rows, lose, write_rows

RECEIVER = """import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.rfile.read(int(self.headers.get("Content-Length", 0))), flush=True)
        self.send_response(200)
        self.end_headers()
    do_POST = do_GET
print("listening", flush=True)
http.server.ThreadingHTTPServer(("", 8099), Handler).serve_forever()
"""
NEW_BOOT_ID = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=sh -c 'cd /proc/sys/kernel/random && cat uuid > /run/boot_id && mount --bind /run/boot_id boot_id'
[Install]
WantedBy=sysinit.target
"""
PSQL = "kith exec shop-db -- psql -U postgres -c '%s'"


def follow_reference(page, name):
    """The reference page of a guide, in the guide's terminal."""
    reference = Page(page.lab, "docs/reference/" + name)
    reference.terminal, reference.replacements = page.terminal, page.replacements
    return reference


def without_memory_limits(compose):
    """The lab's hosts may lack the memory controller."""
    return re.sub(r" +mem_limit.*\n", "", compose)


def on_first_host(page, lab):
    page.terminal = lab.terminal("a")
    page.do("export TOKEN=$(cat /var/lib/kith/http.token)")


@scenario("docs/guides/operate/alerting.md")
def alerting(page, lab):
    """A webhook stands in for ntfy. test/cluster/observability/long_receivers.py tests Apprise."""
    receiver = lab.terminal(lab.hosts[-1]).start("python3 -", RECEIVER).await_output("listening")
    for address in ("ntfys://ntfy.sh", "https://monitor.example", "https://tickets.example"):
        page.replacements[address] = "http://%s:8099" % lab.hosts[-1].address
    page.run("kith alerts add monitor")
    page.do("kith run /dev/stdin", "service: report\njob: manual\nrun: {exec: [/bin/false]}\n", status=1)
    page.run("kith alerts", retry_s=60)
    receiver.await_output("job report failed")
    page.inline("kith alerts -o wide", shows="WHAT TO DO")
    page.replacements["0eed"] = page.query("alerts")[0]["id"][:4]
    page.run("kith alerts rules --file")
    page.inline("kith alerts silences", shows="planned maintenance")
    page.terminal.write("rules.yml", page.do("cat rules.yml").replace("rules: []\n", page.block("slow-checks")))
    page.until(None)
    page.await_output("kith alerts rules", "slow-checks")
    page.await_output("kith alerts test phone", "accepted")

    reference = follow_reference(page, "alerts.md")
    page.terminal.start("kith alerts -f").await_output("job-failed").stop()
    reference.save("body.json", "{{title}}")
    page.do("echo 'Bearer abc' > token.txt")
    reference.save("rules.yml", "slow-checks")
    reference.until(None)
    receiver.await_output('"summary"')


@scenario("docs/guides/operate/logs.md")
def logs(page, lab):
    page.varying = (HOST_NAMES,)
    lab.provide_images("busybox:1.36")
    compose = page.block("replicas: 2")
    deploy(page, "shop", compose)
    page.run("kith logs shop-web", retry_s=30)
    page.start("kith logs shop-web -f").await_output("started").stop()
    page.run("kith logs shop-web -o json", shows='"stream":"stdout"')
    before = {instance["id"] for instance in page.query("instances")}
    deploy(page, "shop", compose + page.block("logs: {size").partition("busybox:1.36\n")[2])
    expect("the instances after a change of the retention", {instance["id"] for instance in page.query("instances")}, before)
    page.run("kith cluster telemetry set --logs journald")
    page.run("kith cluster telemetry", retry_s=60)
    deploy(page, "late", compose)
    page.await_output("kith cluster telemetry", " ok ")
    page.inline("kith cluster telemetry set --logs off")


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
    compose = page.block("services:")
    enter(page, "shop", compose)
    page.run("kith deploy")
    write_rows(page, "shop-db", "saved")
    page.run("kith backups run")
    page.run("kith backups", varying=("HOST",), retry_s=30)
    page.do("cp ~/.ssh/id_ed25519 backup-key && kith deploy -p staging")
    page.save("s3", "AWS_ACCESS_KEY_ID")
    page.replacements.update({"FILE": "s3", "3695076c": page.query("backups ls shop-db")[-1]["id"][:8],
                              "2026-12-24 18:00": time.strftime("%F %H:%M", time.gmtime(time.time() + 60))})
    page.inline("kith secret set backup-s3 FILE")
    page.do("kith deploy --dry-run -f -", re.sub("backup: .*", "backup: " + json.dumps(dict(
        re.findall(r"  (\w+): (.*)", page.block("credentials:")))), compose))
    follow_reference(page, "backups.md").run("restic", shows="volume-rows")
    for _ in range(3):
        write_rows(page, "shop-db", "lost")
        page.run("kith restore -p shop db")
        expect_rows(page, "shop-db", "saved")
    page.run("kith restore -p staging")
    expect_rows(page, "staging-db", "saved")
    page.run("kith backups restore-file", shows="restored from")
    page.await_output("kith exec shop-db -- cat /var/lib/postgresql/data/rows.old", "saved")
    page.run("kith restore --drill -p shop")
    page.inline("kith stacks -o wide", shows="passed at")
    page.await_output("kith restore --drill -p shop db", "the drill passed", 0)
    deploy(page, "blog", compose.replace("backup: {to: /mnt/backups, every: 1h}", "{}") + page.block("drill: weekly"))
    page.await_output("kith stacks -o wide | grep '^blog '", "passed at", 180)


@scenario("docs/guides/operate/postgres-restore.md")
def postgres_restore(page, lab):
    lab.provide_postgres()
    page.do("kith backups init")
    deploy(page, "shop", page.block("services:"))
    page.await_output(PSQL % "CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id", "1000")
    page.do("kith backups run shop-db && sleep 3")
    page.replacements["2027-01-04 22:33:15"] = page.do("date '+%F %T' && sleep 2").strip()
    page.do(PSQL % "DELETE FROM orders")
    page.run("kith backups", varying=("HOST",), retry_s=60)
    page.run("kith exec staging-db", retry_s=60)
    page.run("kith exec shop-db", retry_s=60)


@scenario("docs/guides/operate/patroni.md")
def patroni(page, _lab):
    page.terminal.write("role.yaml", pathlib.Path(ROOT, "deploy/examples/patroni/role.yaml").read_text())
    for start in ("kith deploy", "kith exec"):  # the image needs a Debian mirror
        page.delegate(start, "test/bench/bench_patroni.py")


@scenario("docs/guides/operate/postgres.md")
def postgres(page, lab):
    page.varying = (HOST_NAMES,)
    lab.provide_postgres()
    enter(page, "shop", page.block("services:"))
    page.do("kith volume create shop_rows --stack shop --host b")
    page.run("kith volumes", retry_s=60)
    page.run("kith exec")
    lab.host("b").power_off()
    page.run("kith exec", retry_s=90)


@scenario("docs/guides/operate/production-checklist.md")
def production_checklist(page, lab):
    page.varying = (HOST_NAMES,)
    lab.provide_images("example/web:1")
    lab.provide_postgres()
    page.do("kith backups init && kith secret set db-password", "secret")
    compose = page.block("services:")
    enter(page, "shop", compose)
    page.do("kith deploy --dry-run")
    deploy(page, "shop", without_memory_limits(compose))
    page.do("kith backups run shop-db")
    page.run("kith debug exposure", retry_s=60)
    page.await_output("kith volumes", " by ")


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
    page.do("kith volume create shop_rows --stack shop --host b")
    deploy(page, "shop", DATABASE % "{}")
    write_rows(page, "shop-db", "kept")
    page.run("kith members", varying=("INCARNATION", "RTT_MS"), retry_s=30)
    page.until("kith host drain")
    page.await_output("kith volume move shop_rows b --wait", "")
    page.run("kith host drain")
    expect("instances on b", [i for i in page.query("instances") if i["node_name"] == "b"], [])
    page.until(None)
    page.inline("apt purge kith", on=lab.terminal("b"), stdin="y\n")
    page.inline("kith status", retry_s=60)
    expect_rows(page, "shop-db", "kept")


@scenario("docs/guides/operate/hosts.md")
def hosts(page, lab):
    page.run("kith cluster firewall on")
    page.inline("kith cluster firewall", shows="198.51.100.0/24")
    page.inline("kith status", retry_s=60)
    page.inline("kith cluster firewall off")


def boot_exited_hosts(lab, done, booted):
    """The systemd of a host exits instead of rebooting."""
    while not done.wait(0.5):
        for host in lab.servers:
            if host.process.poll() is not None:
                lab.network.silence(host.number)
                lab.power_on(host)
                booted.append(host.name)


@scenario("docs/guides/operate/reboots.md")
def reboots(page, lab):
    page.varying = (HOST_NAMES,)
    lab.provide_images("nginx:1.25")
    compose = page.block("services:")
    deploy(page, "shop", compose.replace("data: {copies: 1}", "{}"))
    page.run("kith host reboot --all --dry-run")
    deploy(page, "shop", compose)
    for host in lab.servers:  # They share one kernel, whose boot id tells kithd whether its host has rebooted.
        host.do("cat > /etc/systemd/system/boot-id.service && systemctl enable boot-id", NEW_BOOT_ID)
    done, booted = threading.Event(), []
    thread = threading.Thread(target=boot_exited_hosts, args=(lab, done, booted))
    thread.start()
    try:
        page.run("kith host reboot --all")
    finally:
        done.set()
        thread.join()
    expect("the rebooted hosts", sorted(booted), ["a", "b", "c"])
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
    # The lab's hosts may lack the memory controller, and only an instance with a limit has that metric.
    page.delegate("kith metrics plot web/0", "test/cluster/observability/long_memory_forecast.py")


@scenario("docs/guides/operate/monitoring.md")
def monitoring(page, lab):
    page.varying = (HOST_NAMES, "INSTANCES")
    lab.provide_images("example/web:1")
    lab.provide_nats(lab.host("a"))
    lab.host("a").do("echo 'messages: on' >> /etc/kith/kithd.yaml && systemctl restart kithd")
    on_first_host(page, lab)
    page.await_output("kith bus queue create mail", "")
    deploy(page, "shop", page.block("sla:"))
    for start in ("kith top", "kith metrics plot", "kith metrics report"):
        page.run(start, retry_s=90)
    for text in re.findall(r"\| `(kith [^`]*)` \|", page.text):
        page.inline(text, retry_s=90)

    reference = follow_reference(page, "history.md")
    reference.inline("kith metrics plot queue/mail waiting", retry_s=90)
    page.replacements["web"] = "shop-web"
    page.replacements["01M8..."] = next(i["id"] for i in page.query("instances shop-web") if i["node_name"] == "a")
    reference.run("curl")
    shown = json.loads(reference.block('"from_ms"'))
    found = json.loads(page.do("curl -s 'http://127.0.0.1:5486%s'" % reference.block("GET /api").split()[1]))
    expect("fields that the response lacks", (set(shown) - set(found), set(shown["series"][0]) - set(found["series"][0])), (set(), set()))


@scenario("docs/guides/operate/memory-and-disk.md")
def memory_and_disk(page, lab):
    lab.provide_images("nginx:1.25")
    compose = page.block("services:")
    enter(page, "shop", compose)
    page.do("kith deploy --dry-run")
    compose = without_memory_limits(compose)
    deploy(page, "shop", compose)
    page.do("kith exec shop-media -- busybox dd if=/dev/urandom of=/uploads/large bs=1M count=12")
    page.run("kith status", status=1, retry_s=60)
    enter(page, "shop", compose.replace("10MiB", "100MiB"))


@scenario("docs/guides/operate/rotate-keys.md", servers=4)
def rotate_keys(page, lab):
    page.do("kith setup root@d")
    page.apply(PROCESS % "web")
    lose(page, lab, "d")
    page.run("kith cluster keys", retry_s=30)
    page.await_output("kith status", "")


@scenario("docs/guides/operate/postgres-upgrades.md", servers=1, setup=False)
def postgres_upgrades(page, _lab):
    """The stand-ins of this lab are not PostgreSQL."""
    for command in ("kith deploy", "kith exec"):
        page.delegate(command, "test/cluster/data/long_postgres_upgrade.py")


@scenario("docs/guides/operate/snapshots.md")
def snapshots(page, lab):
    page.varying = ("HOST",)
    lab.provide_images("postgres:16")
    deploy(page, "shop", page.block("services:"))
    write_rows(page, "shop-db", "before")
    page.do("sed -i 's/^    x-kith/    environment: {NEW: version}\\n&/' compose.yaml && kith deploy")
    write_rows(page, "shop-db", "after")
    page.until("kith volume snapshot shop_rows")
    expect_rows(page, "shop-db", "before")
    page.replacements["01MBHDCCRPVX422SF850XXH5FV"] = re.search(r"\b\w{26}\b", page.run("kith volume snapshot"))[0]
    write_rows(page, "shop-db", "damaged")
    page.run("kith deploy")
    for service in ("shop-db", "staging-db"):
        expect_rows(page, service, "before")
    page.inline("kith down staging --volumes")


@scenario("docs/guides/operate/standby-copies.md", servers=4)
def standby_copies(page, lab):
    page.varying = (HOST_NAMES,)
    lab.provide_images("postgres:16")
    enter(page, "shop", page.block("services:"))
    page.do("kith volume create shop_rows --stack shop --host b")
    page.run("kith volumes", retry_s=60)
    write_rows(page, "shop-db", "copied")
    page.do("sleep 12")
    lose(page, lab, "b")
    page.run("kith volumes", varying=("COPIES",), retry_s=60)
    expect_rows(page, "shop-db", "copied")
    page.run("kith status", status=1)
    page.run("kith volume ack")
    page.do("kith host rm b && kith context create default ssh://root@a ssh://root@c --force && kith setup root@d")
    page.do("sed -i 's/every: 10s/every: 1s, failover: manual/' compose.yaml && kith deploy && sleep 5")
    [volume] = page.query("volumes shop")
    lose(page, lab, volume["host"])
    page.run("kith volume promote")
    expect_rows(page, "shop-db", "copied")


@scenario("docs/guides/operate/undo-changes.md")
def undo_changes(page, _lab):
    for name in ("web", "old-api"):
        page.apply(PROCESS % name)
    page.do("kith scale web 2 --wait")
    page.replacements["ID"] = page.replacements["01MBHG21NJDGSSH93G9J5DMVBV"] = page.query("change ls")[0]["id"]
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
    page.run("kith status", retry_s=30)
    page.run("kith setup")
    expect("versions", [host.do("dpkg-query -W kith")[-2:] for host in lab.servers], ["+1"] * 3)
    repack(page, "2")
    page.do("scp kith_*.deb a:")
    page.run("apt install", on=lab.terminal("a"))
    page.run("kith members", on=lab.terminal("a"), retry_s=30)
    page.run("kith status", retry_s=30)
    expect("the processes of the service", {i["pid"] for i in page.query("instances")}, before)
