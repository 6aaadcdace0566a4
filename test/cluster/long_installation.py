#!/usr/bin/python3
"""The path of README.md on Debian hosts with systemd: install, `kith setup` over ssh, deploy with HTTPS, purge, and rebuild.

The commands and the Compose file are read from README.md. The packages are in $KITH_PACKAGES, by default build/packages.
With --prepare it only boots the hosts, which fills the cache of their file systems."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../manual", "../support/labs", "../../scripts/lib")]
from cluster import eventually, expect, expect_in, finish, on, story  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from debian_hosts import built_packages  # noqa: E402
from lab import ManualLab  # noqa: E402
from page import Page  # noqa: E402
from projects import ROWS, expect_rows, write_rows  # noqa: E402

PATIENCE_S = 240
WITH_BACKUPS = "services: {db: {x-kith: {backup: /mnt/backups, secrets: {TOKEN: token}}}}\n"


def await_site(page):
    def visit(host):
        return page.do("curl -sS -m 20 --resolve shop.example:443:%s https://shop.example" % host.address)

    eventually("the site", page.lab.servers, visit, "example/web:1", PATIENCE_S)


def processes(host):
    """The names of those that Kith starts."""
    return sorted(set(host.run("ps -o comm= -C kithd,kith-run,kith-dns,kith-init,haproxy,httpd,sleep,runc,wireguard-go").stdout.split()))


def volumes(page):
    """The distinct contents of the database's volume on all hosts. A host that leaves moves it to another one."""
    return {host.do("cd %s && find . -printf '%%p %%y %%m %%U\\n' | sort && cat rows" % directory) for host in page.lab.servers
            for directory in host.run("ls -d /var/lib/kith/data/_volumes/*/data").stdout.split()}


def the_readme_deploys(page):
    """The commands of README.md install Kith on three hosts, and all of them serve the shop by HTTPS."""
    page.lab.provide_images("example/web:1", "postgres:16")
    page.replacements["--accept-terms"] = "--accept-terms " + page.lab.provide_ca()[1]
    page.save("shop/compose.yaml", "# shop/compose.yaml")
    page.do("echo FROM example/web:1 > shop/Dockerfile; echo DB_PASSWORD=secret > shop/.env")
    page.delegate("scripts/package", "scripts/test")
    page.run("cd shop")
    await_site(page)
    fetch = r"""bash -c 'exec 3<>/dev/tcp/127.0.0.1/5486; printf "GET /ui/manual/index.html HTTP/1.0\r\n\r\n" >&3; cat <&3'"""
    for host in page.lab.servers:
        expect_in("the manual on " + host.name, "The Kith manual", host.do(fetch))


def the_database_is_backed_up(page):
    """The database gets a secret, rows and a backup."""
    page.terminal.write("compose.override.yaml", WITH_BACKUPS)
    page.do("kith backups init && printf only-in-the-cluster | kith secret set token && kith deploy")
    write_rows(page, "shop-db", "orders")
    page.do("kith exec shop-db -- mkdir %s/empty" % os.path.dirname(ROWS))  # PostgreSQL needs its empty directories
    page.do("kith backups run shop-db")


def a_purge_keeps_only_the_data(page):
    """After a purge of all hosts, no process or key is left, and the volume is intact."""
    for host in page.lab.servers:
        expect_in("the processes of " + host.name, "haproxy", processes(host))
    before = volumes(page)
    expect("the number of volumes", len(before), 1)
    for host in page.lab.servers:
        host.do("DEBIAN_FRONTEND=noninteractive apt-get purge -y kith")
    eventually("the end of all processes", page.lab.servers, processes, [])
    for host in page.lab.servers:
        expect("the files of " + host.name, host.run("ls -d /etc/kith /var/lib/kith/* | grep -vx /var/lib/kith/data").stdout, "")
    expect("the volume", volumes(page), before)


def backups_rebuild_the_cluster(page):
    """With empty disks, a new cluster gets the secret and the rows from the backup, and serves the shop again."""
    for host in page.lab.servers:
        host.do("rm -rf /var/lib/kith/data")
    page.do("kith setup --context rebuilt root@a root@b root@c")
    page.do("cp ~/.config/kith/contexts/default/backup-password ~/.config/kith/contexts/rebuilt/")
    page.do("kith backups init && kith backups secrets /mnt/backups/shop-db")
    page.do(page.replaced("kith certs enable ops@shop.example --accept-terms"))
    page.do("kith deploy")
    expect_rows(page, "shop-db", "first")  # the control: a new database
    page.do("kith restore shop-db")
    expect_rows(page, "shop-db", "orders")
    expect_in("the environment", "TOKEN=only-in-the-cluster", page.do("kith exec shop-db -- env").split())
    await_site(page)


def main():
    isolate_mounts()
    with ManualLab(str(built_packages()["kith"].parent), 3) as lab:
        if sys.argv[1:] == ["--prepare"]:
            return 0
        for host in lab.servers:
            host.do("systemctl disable --now haproxy")  # Debian's own, as `kith setup` does when it installs that package
        page = Page(lab, "README.md")
        status = story(*on(page, the_readme_deploys, the_database_is_backed_up, a_purge_keeps_only_the_data, backups_rebuild_the_cluster))
        for host in lab.servers if status else []:
            print("--- %s\n%s" % (host.name, host.run("journalctl --no-pager -n 30 -u kithd; ps axf").stdout))
        return status


if __name__ == "__main__":
    finish(main)
