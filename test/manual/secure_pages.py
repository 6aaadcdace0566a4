"""docs/guides/secure."""
import json
import os
import re
import ssl
import sys

from cluster import ROOT, expect
from lab import PACKAGES
from manual import Command
from networked import inside
from page import scenario
from projects import DATABASE, PROCESS, enter

sys.path.insert(0, os.path.join(ROOT, "test/cluster/security"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from test_access_consul import Issuer  # noqa: E402

ROLE = "role: shop\nrules: [{may: run, on: 'service:shop*'}, {may: see, on: cluster}]\n"


@scenario("docs/guides/secure/audit-log.md")
def audit_log(page, lab):
    page.terminal = lab.terminal("a")
    page.run("kith audit on")
    page.apply(PROCESS % "shop")
    page.do("kith auth role apply /dev/stdin && kith token create ci --role shop --out ci.token && kith kv put shop/colour blue", ROLE)
    page.do("KITH_TOKEN=$(cat ci.token) kith scale shop 3")
    page.run("kith audit --who", varying=("FROM",), retry_s=10)
    page.run("kith audit --object", shows="shop/colour")
    page.run("kith audit export")
    found = next(line for line in map(json.loads, page.do("cat audit.jsonl").splitlines()) if line["verb"] == "scale")
    shown = json.loads(page.block('"prev"'))
    expect("fields that the line lacks", set(shown) - set(found), set())
    same = ("verb", "who", "object", "right", "rule", "result", "detail")
    expect("the line", [found[key] for key in same], [shown[key] for key in same])
    page.until("kith audit heads")
    page.await_output("kith audit heads | grep -c .", "", 150)
    page.replacements["web-1"] = "b"


def deploy_with_a_database(page, lab):
    """The pipeline keeps the backups that an administrator has deployed."""
    project = DATABASE % "{backup: /mnt/backups}"
    page.terminal.write("compose.yaml", project)
    page.execute(Command("kith -o json -a a.example.com deploy -p shop --remove-orphans"), status=1, shows='"not_allowed"')
    lab.me.write("shop/compose.yaml", project)
    lab.me.do("kith backups init && kith deploy -f shop/compose.yaml -p shop --remove-orphans")
    page.await_output("kith -a a.example.com deploy -p shop", "")


@scenario("docs/guides/secure/ci-token.md")
def ci_token(page, lab):
    lab.provide_images("example/web:1", "postgres:16")
    token = re.search(r"^kith\S{30,}$", page.run("kith token create"), re.M)[0]
    page.until("sudo apt-get")
    page.terminal = lab.terminal(lab.hosts[-1], "admin", KITH_TOKEN=token)
    enter(page, "project", page.block("example/web:1"))
    page.do("cp %s/kith_*.deb ." % PACKAGES)
    page.run("kith -a a.example.com")
    page.execute(Command("kith -o json -a a.example.com deploy -p other"), status=1, shows='"not_allowed"')
    deploy_with_a_database(page, lab)

    key = page.block("permitopen").replace("ssh-ed25519 AAAA...\n", (lab.directory / "key.pub").read_text())
    lab.host("a").do("useradd -m ci && cat > /etc/ssh/ci_keys && printf 'Match User ci\\nAuthorizedKeysFile /etc/ssh/ci_keys\\n'"
                     " > /etc/ssh/sshd_config.d/ci.conf && systemctl restart ssh", key)
    page.run("kith -a 127.0.0.1")
    page.do("ssh ci@a.example.com true", status=1)
    page.run("kith token ls", on=lab.me, shows="ci")
    page.run("kith token revoke", on=lab.me)
    page.execute(Command("kith -o json -a a.example.com deploy -p shop"), status=1, shows='"not_allowed"')


@scenario("docs/guides/secure/lost-laptop.md", servers=4)
def lost_laptop(page, lab):
    page.apply(PROCESS % "web")
    before = {instance["pid"] for instance in page.query("instances web")}
    page.do("kith cluster join-token --kind operator --out ada.token && kith --dir ada auth key create ada.token --name ada")
    page.do("kith --dir ada -a a auth whoami && USER=ada kith token create over-ssh --role admin")
    page.run("kith auth key ls", shows="ada", retry_s=30)
    page.run("kith auth key revoke", shows="over-ssh")
    page.do("mv .config/kith lost")
    page.run("kith setup")
    page.await_output("kith -a d --key .config/kith/contexts/recovered/operator.key auth whoami", "grant on *")
    page.do("kith -a a --key lost/contexts/*/operator.key auth whoami", status=1)
    expect("the processes", {instance["pid"] for instance in page.query("instances web")}, before)


@scenario("docs/guides/secure/oidc.md")
def oidc(page, lab):
    first = lab.terminal("a")
    for name, path in zip(("http.pem", "http.key"), lab.certificate("a.example.com"), strict=True):
        first.write("/etc/kith/" + name, path.read_text())
    first.do("chmod 600 /etc/kith/http.key; sed -i '/^http:/d' /etc/kith/kithd.yaml; cat >> /etc/kith/kithd.yaml", page.block("http-cert"))
    page.inline("systemctl restart kithd", on=first)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*lab.certificate("id.example.com"))
    with inside(lab.outside):
        issuer = lab.exits.enter_context(Issuer((lab.outside_address, 443)))
    lab.exits.callback(issuer.shutdown)
    issuer.socket = tls.wrap_socket(issuer.socket, server_side=True)
    issuer.url, issuer.scope = "https://id.example.com", "openid email groups"

    page.do("kith auth role apply /dev/stdin", ROLE)
    page.save("company.issuer.yaml", "issuer: company")
    page.terminal.write("/usr/local/bin/xdg-open", '#!/bin/sh\nexec curl -sL "$1"\n')
    person = lab.terminal(lab.hosts[-1], "admin")
    page.run("kith login", on=person)
    page.run("kith -a", on=person, shows="ada@example.com")
    page.run("kith auth issuer rm")
    page.execute(Command("kith -o json -a a.example.com auth whoami"), on=person, status=1, shows='"not_allowed"', retry_s=30)


@scenario("docs/guides/secure/rbac.md")
def rbac(page, lab):
    page.save("shop.role.yaml", "role: shop\n")
    page.run("kith auth can shop-dev run")
    page.do("install -o admin -m 600 shop-dev.token /home/admin")
    page.replacements["HOST"] = "a"
    holder = lab.terminal(lab.hosts[-1], "admin")
    page.run("kith -a HOST login", on=holder)
    page.run("kith -a HOST auth whoami", on=holder, shows="shop-dev")
    page.save("support.role.yaml", "role: support\n")
    page.run("kith auth role apply support")
    page.run("kith token create ann")
    page.do("kith auth can ann read service:shop-web && ! kith auth can ann write service:shop-web")
    page.run("kith auth can shop-dev write", status=1, shows="deny")
    page.do("kith kv put colour blue")
    page.await_output("ssh a curl -s localhost:5486/v1/kv/colour?raw", "blue")
    page.do("kith auth role apply /dev/stdin", page.block("role: anonymous"))
    page.await_output("! ssh a curl -sS localhost:5486/v1/kv/colour?raw", "error: 40")
