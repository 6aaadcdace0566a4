"""docs/guides/operate/recovery.md. Each procedure destroys hosts, so each gets a lab of its own."""
from cluster import expect
from lab import ManualLab
from page import Page, scenario
from projects import DATABASE, PROCESS, deploy, expect_rows, lose, write_rows

BACKED_UP = DATABASE % "{backup: /mnt/backups}"
BLOG = BACKED_UP.replace("volumes: {rows: {}}\n", """  wordpress:
    image: wordpress:6
    volumes: [uploads:/uploads]
    secrets: [cookie_key]
    x-kith: {backup: /mnt/backups}
volumes: {rows: {}, uploads: {}}
secrets: {cookie_key: {external: true}}
""")


@scenario("docs/guides/operate/recovery.md#Replace a dead host", servers=4)
def replace_a_host(page: Page, lab: ManualLab) -> None:
    lab.provide_images("postgres:16")
    page.do("kith backups init")
    deploy(page, "copied", DATABASE % "{data: {copies: 1, every: 1s, failover: manual}}")
    deploy(page, "shop", BACKED_UP)
    page.do("cd")
    page.apply("service: db\nrun: {image: postgres:16}\nvolumes: [{data: /var/lib/postgresql/data}]\nbackup: /mnt/backups\nmin_up: 1s\n")
    page.await_output("kith volume move copied_rows b --wait", "manual")
    page.do("kith volume move shop_rows b --wait && kith instance move db/0 b --wait")
    for service in ("copied-db", "shop-db", "db"):
        write_rows(page, service, "saved")
    page.do("kith backups run shop-db && kith backups run db && sleep 5")
    lose(page, lab, "b")
    page.run("kith status", status=1, shows="b is dead")
    page.run("kith volumes", shows="unavailable")
    for _ in range(2):
        page.run("kith cluster voters reset", status=1, shows="majority")  # the page says to skip this step
    page.replacements["shop_rows --wait"] = "copied_rows --wait"
    page.run("kith status", retry_s=60)
    for service in ("copied-db", "shop-db", "db"):
        expect_rows(page, service, "saved")
    page.await_output("kith context show", "root@d")
    expect("hosts", sorted(m["name"] for m in page.query("members") if m["state"] == "alive"), ["a", "c", "d"])


@scenario("docs/guides/operate/recovery.md#Rebuild a cluster from backups", servers=6)
def rebuild_from_backups(page: Page, lab: ManualLab) -> None:
    lab.provide_images("postgres:16", "wordpress:6")
    page.do("kith backups init")
    page.do("kith secret set cookie-key", "key")
    deploy(page, "blog", BLOG)
    write_rows(page, "blog-db", "posts")
    page.do("kith backups run blog-db && kith backups run blog-wordpress")
    for name in "abc":
        lab.host(name).power_off()
    page.run("kith backups adopt")
    expect_rows(page, "blog-db", "posts")
    expect("the secret", page.do("kith exec blog-wordpress -- cat /run/secrets/cookie_key"), "key")


@scenario("docs/guides/operate/recovery.md#Restore the cluster state", servers=6, setup=False)
def cluster_state_backup(page: Page, lab: ManualLab) -> None:
    lab.install()
    page.do("kith setup root@d root@e root@f")
    page.apply(PROCESS % "web")
    page.run("sudo kith cluster backup", on=lab.terminal("d"))
    page.do("scp d:kith.backup .")
    for name in "def":
        lab.host(name).power_off()
    page.run("kith cluster restore")
    page.await_output("kith services", "web")
    page.inline("kith status", retry_s=120)


@scenario("docs/guides/operate/recovery.md#Import volumes from an old disk")
def import_from_old_disk(page: Page, lab: ManualLab) -> None:
    lab.provide_images("postgres:16")
    deploy(page, "shop", DATABASE % "{}")
    page.do("kith volume move shop_rows c --wait")
    write_rows(page, "shop-db", "saved")
    [volume] = page.query("volumes shop")
    page.do("rsync -a c:/var/lib/kith/data ~/old-data/")
    lose(page, lab, "c")
    page.replacements.update({"OLD-DATA": "~/old-data", "ID": volume["id"]})
    page.run("kith volumes shop", shows=volume["id"])
    page.run("kith deploy")
    expect_rows(page, "shop-db", "saved")


@scenario("docs/guides/operate/recovery.md#Recover retained data")
def retained_data(page: Page, lab: ManualLab) -> None:
    lab.provide_images("postgres:16")
    page.do("kith backups init")
    deploy(page, "shop", BACKED_UP)
    write_rows(page, "shop-db", "saved")
    page.do("kith backups run shop-db")
    write_rows(page, "shop-db", "replaced")
    page.do("kith restore shop-db")
    expect_rows(page, "shop-db", "saved")
    page.await_output("kith volume retained", "shop_rows")
    [page.replacements["ID"]] = [data["id"] for data in page.query("volume retained")]
    page.run("kith volume revert")
    expect_rows(page, "shop-db", "replaced")
