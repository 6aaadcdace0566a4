"""docs/guides/operate/recovery.md. Each procedure destroys hosts or data, so each gets a lab of its own."""
import shutil

import manual
from cluster import expect
from lab import ManualLab
from page import Page, scenario
from projects import DATABASE, deploy, enter, expect_rows, lose, write_rows

SHOP = manual.blocks((manual.ROOT / "docs/guides/operate/recovery.md").read_text())[0]
BLOG = (DATABASE % "{backup: /mnt/backups}").replace("volumes: {rows: {}}\n", """  wordpress:
    image: wordpress:6
    volumes: [uploads:/uploads]
    secrets: [cookie_key]
    x-kith: {backup: /mnt/backups}
volumes: {rows: {}, uploads: {}}
secrets: {cookie_key: {external: true}}
""")
RETAINED_ID = "44C7TWEQK5954MMKB1ZTHN0YVR"


def deploy_shop(page: Page, lab: ManualLab, rows_host: str, uploads_host: str, compose: str = SHOP) -> None:
    """Both volumes have data and a backup, and the standby has the rows."""
    page.varying = (manual.HOST_NAMES,)
    lab.provide_images("postgres:16", "nginx:1.25")
    page.do("kith backups init")
    page.do("kith volume create shop_rows --stack shop --host " + rows_host)
    page.do("kith volume create shop_uploads --stack shop --host " + uploads_host)
    deploy(page, "shop", compose)
    write_rows(page, "shop-db", "saved")
    page.do("kith exec shop-media -- sh -c 'echo logo > /uploads/logo'")
    page.do("sleep 12 & kith backups run shop-db && kith backups run shop-media && wait")  # a pass takes place every 10 s


def expect_shop(page: Page) -> None:
    expect_rows(page, "shop-db", "saved")
    page.await_output("kith exec shop-media -- cat /uploads/logo", "logo")


def expect_hosts(page: Page, names: str) -> None:
    expect("hosts", sorted(m["name"] for m in page.query("members") if m["state"] == "alive"), list(names))


@scenario("docs/guides/operate/recovery.md#Replace a dead host", servers=4)
def replace_a_host(page: Page, lab: ManualLab) -> None:
    deploy_shop(page, lab, "b", "b")
    page.do("kith volume create wiki_rows --stack wiki --host b")
    deploy(page, "wiki", DATABASE % "{data: {copies: 1, every: 1s, failover: manual}}")
    page.do("cd")
    page.apply("service: db\nrun: {image: postgres:16}\nvolumes: [{data: /var/lib/postgresql/data}]\nbackup: /mnt/backups\nmin_up: 1s\n")
    if page.query("instances db")[0]["node_name"] != "b":
        page.do("kith instance move db/0 b --wait")
    for service in ("wiki-db", "db"):
        write_rows(page, service, "saved")
    page.do("kith backups run db && sleep 5")
    lose(page, lab, "b")
    page.run("kith status", status=1, shows="b is dead")
    page.run("kith volumes", varying=("COPIES",), retry_s=60)
    page.run("kith restore")
    page.inline("kith restore db/0 --lost")
    page.run("kith status", retry_s=60)
    for text in ("kith volume ack shop_rows", "kith cluster rebalance"):
        page.inline(text)
    expect_shop(page)
    for service in ("wiki-db", "db"):
        expect_rows(page, service, "saved")
    page.await_output("kith context show", "root@d")
    expect_hosts(page, "acd")


@scenario("docs/guides/operate/recovery.md#Replace a failed disk")
def replace_a_disk(page: Page, lab: ManualLab) -> None:
    deploy_shop(page, lab, "b", "b")
    host = lab.host("b")
    lose(page, lab, "b")
    data = host.directory / "data/data"
    shutil.rmtree(data)
    data.mkdir()
    lab.power_on(host)
    page.run("kith status", status=1, retry_s=90)
    page.run("kith ps", retry_s=60)
    expect_shop(page)


@scenario("docs/guides/operate/recovery.md#Continue after losing two of three hosts", servers=5)
def lose_the_majority(page: Page, lab: ManualLab) -> None:
    deploy_shop(page, lab, "a", "b")
    for name in "bc":
        lab.host(name).power_off()
    page.run("kith status", status=1, retry_s=60)
    page.run("kith volume thaw")
    expect_rows(page, "shop-db", "saved")
    page.run("kith status", retry_s=60)
    expect_shop(page)
    expect_hosts(page, "ade")


@scenario("docs/guides/operate/recovery.md#Restore the cluster state", servers=6)
def cluster_state_backup(page: Page, lab: ManualLab) -> None:
    """The backup lacks the built image and the shipped file."""
    enter(page, "shop", "")
    page.terminal.write("Dockerfile", "FROM nginx:1.25\nCOPY Dockerfile /srv/\n")
    compose = SHOP.replace("image: nginx:1.25", "build: .").replace("/uploads]", "/uploads, ./Dockerfile:/shipped:ro]")
    deploy_shop(page, lab, "a", "b", compose)
    page.run("kith -a ssh://root@a")
    for name in "abc":
        lab.host(name).power_off()
    page.run("kith status", retry_s=120)
    expect_shop(page)
    page.await_output("kith exec shop-media -- cat /shipped", "FROM nginx")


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
    page.inline("kith status", retry_s=60)
    expect_rows(page, "blog-db", "posts")
    expect("the secret", page.do("kith exec blog-wordpress -- cat /run/secrets/cookie_key"), "key")


@scenario("docs/guides/operate/recovery.md#Restore deleted or damaged data")
def damaged_data(page: Page, lab: ManualLab) -> None:
    deploy_shop(page, lab, "a", "b")
    page.replacements["3695076c"] = page.query("backups ls shop-db")[-1]["id"][:8]
    write_rows(page, "shop-db", "damaged")
    page.run("kith volume retained", retry_s=60)
    expect_rows(page, "shop-db", "saved")


def retained_id(page: Page) -> str:
    [found] = [data["id"] for data in page.query("volume retained") if data["reason"] == "failover"]
    return str(found)


@scenario("docs/guides/operate/recovery.md#Recover retained data")
def retained_data(page: Page, lab: ManualLab) -> None:
    deploy_shop(page, lab, "b", "a")
    host = lab.host("b")
    lab.network.silence(host.number)  # so that no pass copies the last write
    host.do("kith exec shop-db -- sh -c 'echo late > /var/lib/postgresql/data/rows'")
    page.await_output("kith volumes", "failed over")
    expect_rows(page, "shop-db", "saved")
    lab.network.heal(host.number)
    page.run("kith status", retry_s=90)
    page.replacements[RETAINED_ID] = retained_id(page)
    page.run("kith volume export")
    expect("the exported rows", page.do("tar -xOf rows.tar ./rows"), "late\n")
    page.run("kith volume retained", retry_s=30)
    page.replacements[RETAINED_ID] = retained_id(page)
    page.until("kith volume discard")
    expect_rows(page, "shop-db", "late")
    expect("a warning of lost writes", "lost in a failover" in page.inline("kith status", retry_s=60), False)


@scenario("docs/guides/operate/recovery.md#Import volumes from an old disk")
def import_from_old_disk(page: Page, lab: ManualLab) -> None:
    lab.provide_images("postgres:16")
    page.do("kith volume create shop_rows --stack shop --host c")
    deploy(page, "shop", DATABASE % "{}")
    write_rows(page, "shop-db", "saved")
    [volume] = page.query("volumes shop")
    page.do("rsync -a c:/var/lib/kith/data ~/old-data/")
    lose(page, lab, "c")
    page.replacements.update({"OLD-DATA": "~/old-data", "ID": volume["id"]})
    page.run("kith volumes shop", shows=volume["id"])
    page.run("kith deploy")
    expect_rows(page, "shop-db", "saved")
