"""docs/guides/deploy."""
import base64
import hashlib
import json
import pathlib
import textwrap

from cluster import expect
from drivers.pebble import PROVIDER_PORT
from page import scenario
from projects import DATABASE, PROCESS, deploy, enter, expect_rows, write_rows

DOCKER = """#!/bin/sh
case "$1 $2" in "volume ls") echo shop_db;; "volume inspect") echo '[{"Driver": "local", "Mountpoint": "/root/pgdata"}]';; esac
"""
DNS_HOOK = """#!/bin/sh
cd /mnt/backups/zone
case $1 in list) ls;; add) touch "$4";; remove) rm "$4";; esac
"""


def install_program(lab, path, text):
    for host in lab.servers:
        lab.terminal(host).write(path, text)


@scenario("docs/guides/deploy/autoscaling.md")
def autoscaling(page, lab):
    lab.provide_images("example/web:1")
    deploy(page, "shop", page.block("services:"))
    page.run("kith why web")
    expect("instances", len(page.query("instances shop-web")), 2)
    page.run("kith scale backtest", shows="shop-web", retry_s=120)
    page.inline("kith scale web 8")


@scenario("docs/guides/deploy/canary.md")
def canary(page, lab):
    lab.provide_images("example/api:1", "example/api:2")
    requests = "curl -s -H 'Host: api.example' 'http://a/?[1-50]'"
    enter(page, "shop", page.block("name: shop"))
    page.run("kith deploy")
    page.await_output(requests, "example/api:2")
    page.run("kith why api", shows="api-v2 gets 10 %")
    page.do("sed -i '/^  api-v2:/,$d; s/, traffic: {[^}]*}//; s/api:1/api:2/' compose.yaml")
    page.run("kith deploy --remove-orphans")
    page.await_output(requests, "example/api:2" * 50)


@scenario("docs/guides/deploy/config-files.md")
def config_files(page, lab):
    lab.provide_images("nginx:1.25")
    enter(page, "shop", page.block("services:"))
    page.terminal.write("nginx.conf", "worker_processes 1;\n")
    page.run("kith exec")
    page.terminal.write("nginx.conf", "worker_processes 2;\n")
    page.run("kith deploy")
    expect("the file", page.do("kith exec web -- cat /etc/nginx/nginx.conf"), "worker_processes 2;\n")
    page.do("cd")

    page.apply(PROCESS % "api")
    page.save("proxy.yaml", "service: proxy")
    page.inline("kith apply proxy.yaml --wait")
    page.await_output("curl http://%(addr)s:%(port)d" % page.query("endpoints proxy")[0], "Directory listing")
    for host in lab.servers:
        lab.provide_nats(host)
    page.apply(page.block("service: nats"))
    page.await_output("kith logs nats", "Route connection created")


@scenario("docs/guides/deploy/containers.md")
def containers(page, lab):
    lab.provide_images("nginx:1.25")
    enter(page, "shop", page.block("services:"))
    page.run("kith logs web", shows="listening")
    page.run("kith exec", stdin="cat /srv/index.html", shows="nginx:1.25")
    page.await_output("curl http://a:8080/", "nginx:1.25")
    page.do("kith down && cd")
    page.save("web.yaml", "service: web")
    if "memory" not in lab.host("a").do("cat /sys/fs/cgroup/cgroup.controllers"):  # it is bound to cgroup v1 on this machine
        page.do("sed -i /^resources:/d web.yaml")
    page.do("kith apply web.yaml --wait")


@scenario("docs/guides/deploy/cron-jobs.md")
def cron_jobs(page, lab):
    lab.provide_images("busybox:1.36")
    enter(page, "shop", page.block("services:"))
    page.run("kith run nightly", shows="done")
    page.run("kith jobs", shows="nightly", varying=("HOST",))
    for text in ("kith jobs nightly", "kith stop nightly", "kith start nightly"):
        page.inline(text)
    page.run("kith run nightly --", shows="hello")


@scenario("docs/guides/deploy/dns-failover.md")
def dns_failover(page, lab):
    """A hook stands in for Cloudflare. The hosts' own addresses are private, so they get others."""
    lab.provide_images("example/web:1")
    install_program(lab, "/usr/local/bin/dns-records", DNS_HOOK)
    lab.host("a").do("chmod 755 /mnt/backups && mkdir -m 777 /mnt/backups/zone")
    page.replacements["--provider cloudflare"] = ("--hook /usr/local/bin/dns-records"
                                                  " --address a=203.0.113.1 --address b=203.0.113.2 --address c=203.0.113.3")
    enter(page, "shop", page.block("services:"))
    page.run("kith secret set dns-token", stdin="secret")
    page.run("kith ingress dns shop.example --provider")
    page.await_output("echo $(ls /mnt/backups/zone)", "203.0.113.1 203.0.113.2 203.0.113.3")
    page.run("kith ingress dns", shows="203.0.113.3")
    page.run("kith ingress dns shop.example --address")
    page.await_output("echo zone: $(ls /mnt/backups/zone)", "zone: 2001:db8::1 203.0.113.1 203.0.113.3")
    page.run("kith ingress dns shop.example --hook")
    page.inline("kith ingress dns off")


@scenario("docs/guides/deploy/feature-flags.md")
def feature_flags(page, lab):
    page.terminal = lab.terminal("a")
    page.do("export TOKEN=$(cat /var/lib/kith/http.token)")
    page.run("kith flag get", shows="true")
    page.run("curl 'localhost", shows="false")
    page.save("flags.yaml", "flags:")
    page.do("kith flag apply flags.yaml")
    page.run("kith flag show button", shows="green")


@scenario("docs/guides/deploy/https.md")
def https(page, lab):
    lab.provide_images("example/web:1")
    ca, flags = lab.provide_ca()
    page.replacements["--accept-terms"] = "--accept-terms " + flags
    page.run("kith certs enable")
    enter(page, "shop", page.block("services:"))
    page.run("kith deploy")
    page.run("kith certs", shows="valid", retry_s=120)
    page.run("curl", shows="example/web:1", retry_s=30)

    page.replacements["cloudflare --secret CF_DNS_API_TOKEN"] = (
        "httpreq --env HTTPREQ_ENDPOINT=http://{0}:{1} --env HTTPREQ_USERNAME=user --resolver {0}:53 --no-dns-check"
        " --secret HTTPREQ_PASSWORD".format(ca.address, PROVIDER_PORT))
    page.run("kith secret set dns-token", stdin="right-password")
    page.run("kith certs dns")
    page.do("sed -i 's/ingress: shop.example/%s/' compose.yaml && kith deploy" % page.block("*.shop").strip())
    page.await_output("curl --resolve www.shop.example:443:10.0.0.1 https://www.shop.example/", "example/web:1", 180)

    for name, path in zip(("chain.pem", "key.pem"), lab.certificate("shop.example"), strict=True):
        page.terminal.write(name, pathlib.Path(path).read_text())
    page.run("cat chain.pem")
    page.terminal.write("compose.yaml", page.block("services:").replace("shop.example", "{host: shop.example, certificate: shop-tls}"))
    page.do("kith deploy")
    page.await_output("curl --cacert chain.pem --capath /dev/null https://shop.example/", "example/web:1")
    page.run("kith certs import", shows="kept")
    for text in ("kith certs settings", "kith certs disable"):
        page.inline(text)


@scenario("docs/guides/deploy/images.md")
def images(page, lab):
    lab.provide_images("example/web:1")
    enter(page, "shop", page.block("services:"))
    page.do("echo FROM example/web:1 > Dockerfile && buildah build -t app:1.4 . && buildah push app:1.4 oci:layout:app"
            " && buildah push app:1.4 docker-archive:app.tar:app:1.4 && echo secret > token.txt")
    page.run("kith images", shows="shop-web")
    page.inline("kith deploy --pull")
    page.run("kith images login ghcr.io USER shop", stdin="secret")
    page.await_output("kith secret ls", "shop-registry-ghcr-io")
    page.inline("kith images prune")


@scenario("docs/guides/deploy/ingress.md")
def ingress(page, lab):
    lab.provide_images("example/web:1")
    install_program(lab, "/usr/local/bin/assign-address", '#!/bin/sh\necho "$1 $API_TOKEN" > /mnt/backups/assigned\n')
    page.replacements.update({"192.0.2.10": "10.0.0.100", "web1,web2": "a,b"})
    lab.host("a").do("echo 'tag: {role: edge}' >> /etc/kith/kithd.yaml && systemctl restart kithd")
    enter(page, "shop", page.block("services:"))
    page.run("kith deploy")
    page.run("curl", shows="example/web:1", retry_s=60)
    page.run("kith ingress address 192")
    page.await_output("curl -m 2 -H 'Host: shop.example' http://10.0.0.100/", "example/web:1")
    page.do("kith secret set cloud-token", "secret")
    page.run("kith ingress address 203")
    page.await_output("cat /mnt/backups/assigned", "203.0.113.10 secret")


@scenario("docs/guides/deploy/releases.md")
def releases(page, lab):
    lab.provide_images("postgres:16", "example/shop:1", "example/shop:2", "example/shop:3")
    enter(page, "shop", page.block("services:"))
    page.do("echo DB_PASSWORD=secret > .env")
    page.run("TAG=1 kith deploy")
    write_rows(page, "shop-db", "before")
    page.run("TAG=2 kith deploy")
    write_rows(page, "shop-db", "after")
    page.run("TAG=3 kith deploy", status=1)
    page.run("curl", shows="example/shop:2")
    page.inline("kith release show 2", shows="example/shop:2")
    page.inline("kith logs migrate", shows="users_email_key")
    page.run("kith release rollback 1")
    page.await_output("curl -H 'Host: shop.example' http://a/", "example/shop:1")
    expect_rows(page, "shop-db", "after")
    page.run("kith release rollback 1 --with-data")
    expect_rows(page, "shop-db", "before")
    [replaced] = [line for line in page.inline("kith volume snapshots shop_rows").splitlines() if " restore " in line]
    page.replacements["ID"] = replaced.split()[0]
    page.inline("kith volume revert shop_rows ID")
    expect_rows(page, "shop-db", "after")


@scenario("docs/guides/deploy/routes.md")
def routes(page, lab):
    def get(path=""):
        return "curl -si --no-fail-with-body -H 'Host: shop.example' http://a/" + path

    def deploy_example(part):
        page.terminal.write("compose.yaml", service + textwrap.indent(page.block(part), " " * 6))
        page.do("kith deploy")

    lab.provide_images("example/web:1")
    enter(page, "shop", page.block("services:"))
    page.terminal.write("staff.htpasswd", "ann:{SHA}%s\n" % base64.b64encode(hashlib.sha1(b"secret").digest()).decode())
    page.run("kith deploy")
    page.run("curl", shows="302")
    page.run("curl", shows="401", status=22)
    page.run("curl", shows="example/web:1")

    service = page.block("services:").partition("      ingress:")[0]
    deploy_example("allow_from")
    page.await_output(get("login?[1-11]"), "429")
    deploy_example("response_headers")
    page.await_output(get(), "DENY")
    deploy_example("maintenance")
    page.await_output(get(), "Back soon")


@scenario("docs/guides/deploy/rolling-updates.md")
def rolling_updates(page, lab):
    lab.provide_images("example/web:1", "example/web:2", "example/web:3")
    enter(page, "shop", page.block("services:"))
    page.run("TAG=3 kith deploy", status=1)
    expect("the image", page.do("kith exec shop-web/1 -- cat /srv/index.html"), "example/web:2")
    [first] = [line for line in page.run("kith service rollout").splitlines() if "example/web:1" in line]
    page.replacements["VERSION"] = first.split()[0]
    page.run("kith service rollback")
    expect("the image", page.do("kith exec shop-web/1 -- cat /srv/index.html"), "example/web:1")


@scenario("docs/guides/deploy/secrets.md")
def secrets(page, lab):
    lab.provide_images("example/api:1")
    enter(page, "shop", page.block("services:"))
    page.terminal.write("server.key", "key\n")
    page.run("kith secret set db-password", stdin="first\n")
    page.run("kith secret set db-password --restart", stdin="second\n", shows="api")
    expect("the file", page.do("kith exec api -- cat /run/secrets/db_password"), "second\n")
    page.do("kith down && cd")
    install_program(lab, "/usr/bin/api", "#!/bin/sh\nexec sleep 9999\n")
    page.apply(page.block("service: api"))
    expect("the values", page.do("kith exec api -- sh -c 'echo $PW; cat $KEY_FILE'"), "second\nkey\n")


@scenario("docs/guides/deploy/traefik.md")
def traefik(page, lab):
    lab.provide_images("example/web:1")
    enter(page, "shop", page.block("x-kith:"))
    page.run("kith compose config", shows="ingress")
    page.run("kith deploy")
    page.run("curl", shows="example/web:1", retry_s=60)

    page.run("kith ingress set --http-port 8080")
    chain, key = (base64.b64encode(pathlib.Path(path).read_bytes()).decode() for path in lab.certificate("shop.example"))
    page.terminal.write("acme.json",
                        json.dumps({"ca": {"Certificates": [{"domain": {"main": "shop.example"}, "certificate": chain, "key": key}]}}))
    page.run("kith certs import", shows="imported")
    page.terminal.write("/usr/local/bin/docker", DOCKER)  # the lab has no Traefik to remove
    page.run("kith ingress set --http-port 80 ")
    page.await_output("curl -k --resolve shop.example:443:10.0.0.1 https://shop.example/", "example/web:1")


@scenario("docs/guides/deploy/behind-a-proxy.md")
def behind_a_proxy(page, lab):
    lab.provide_images("example/web:1")
    enter(page, "shop", page.block("services:"))
    page.run("kith ingress set --trusted-proxies")
    page.run("kith deploy")
    page.run("kith ingress set --proxy-protocol")
    page.run("kith ingress", shows="198.51.100.10")


@scenario("docs/guides/deploy/variables.md")
def variables(page, lab):
    lab.provide_images("example/web:1")
    enter(page, "shop", page.block("services:"))
    page.do("printf 'TAG=1\\nPASSWORD=secret\\n' > .env")
    page.run("kith deploy")
    page.do("cd")
    page.run("kith env ls", shows="GREETING")
    page.run("kith redeploy", shows="unchanged")
    page.run("kith release auto-update off", shows="are off")


@scenario("docs/guides/deploy/volumes.md")
def volumes(page, lab):
    lab.provide_images("wordpress:6")
    enter(page, "blog", page.block("services:"))
    page.run("kith volumes", shows="blog_uploads", varying=("HOST",))
    if page.query("volumes")[0]["host"] != "a":
        page.do("kith volume move blog_uploads a")
    page.run("kith volume move")
    expect("the volume's host", page.query("volumes")[0]["host"], "b")
    page.inline("kith down")
    page.inline("kith volume rm blog_uploads", retry_s=30)
    page.do("cd")

    page.terminal.write("pgdata/rows", "imported\n")
    page.run("kith volume import shop_db ./pgdata", varying=("HOST",))
    page.do("kith volume rm shop_db && rsync -a pgdata/ a:/srv/db")
    page.replacements["old"] = "a"
    page.run("ssh old")
    page.do("kith volume rm shop_db")
    page.terminal.write("/usr/local/bin/docker", DOCKER)
    page.run("sudo kith volume import")


@scenario("docs/guides/deploy/rehearsals.md")
def rehearsals(page, lab):
    lab.provide_images("postgres:16", "example/shop:2", "example/shop:3")
    enter(page, "shop", page.block("services:"))
    page.do("echo DB_PASSWORD=secret > .env")
    page.run("TAG=2 kith deploy")
    write_rows(page, "shop-db", "a@example.com")
    page.run("TAG=3 kith deploy --rehearse", status=1)
    expect_rows(page, "shop-db", "a@example.com")
    expect("the image", page.do("kith exec shop-web -- cat /srv/index.html"), "example/shop:2")
    page.inline("kith cluster operations", shows="rehearsal")


@scenario("docs/guides/deploy/import-docker.md", servers=1, setup=False)
def import_docker(page, _lab):
    for start in ["kith import docker"] * 3 + ["kith import cancel"]:  # the lab's hosts have no Docker
        page.delegate(start, "test/cluster/stacks/long_docker_import.py")


@scenario("docs/guides/deploy/export-docker.md")
def export_docker(page, lab):
    for start in ("kith export docker", "kith export cancel"):
        page.delegate(start, "test/cluster/stacks/long_docker_import.py")
    lab.provide_images("postgres:16")
    deploy(page, "wiki", DATABASE % "{}")
    page.run("kith volume export")
    page.await_output("tar -xOf rows.tar ./rows", "first")
