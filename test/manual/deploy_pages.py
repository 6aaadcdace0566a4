"""docs/guides/deploy."""
import base64
import json
import pathlib
import re

from cluster import expect, expect_in
from drivers.pebble import PROVIDER_PORT
from page import scenario
from projects import DATABASE, PROCESS, deploy, enter, expect_rows, write_rows

DOCKER = """#!/bin/sh
case "$1 $2" in "volume ls") echo shop_db;; "volume inspect") echo '[{"Driver": "local", "Mountpoint": "/root/pgdata"}]';; esac
"""
MIGRATION = """services:
  migrate:
    image: postgres:16
    volumes: [rows:/data]
    command:
      - sh
      - -c
      - |
        echo 'ERROR:  could not create unique index "users_email_key"'
        echo "DETAIL:  Key (email)=($$(cat /data/rows)) is duplicated."
        echo changed > /data/rows; exit 1
  db:
    depends_on: {migrate: {condition: service_completed_successfully}}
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
    page.apply(PROCESS % "api")
    page.save("proxy.yaml", "service: proxy")
    page.inline("kith apply proxy.yaml --wait")
    page.await_output("curl http://%(addr)s:%(port)d" % page.query("endpoints proxy")[0], "Directory listing")
    for host in lab.servers:
        lab.provide_nats(host)
    page.apply(page.block("service: nats"))
    page.await_output("kith logs nats", "Route connection created")
    lab.provide_images("nginx:1.25")
    deploy(page, "shop", page.block("services:"))
    expect("the file", page.do("kith exec web -- cat /srv/robots.txt"), "User-agent: *")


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
    page.run("kith jobs", shows="nightly")
    for text in ("kith jobs nightly", "kith stop nightly", "kith start nightly"):
        page.inline(text)


@scenario("docs/guides/deploy/dns-failover.md")
def dns_failover(page, lab):
    """A hook stands in for Cloudflare, and the hosts' addresses are private."""
    lab.provide_images("example/web:1")
    install_program(lab, "/usr/local/bin/dns-records", DNS_HOOK)
    lab.host("a").do("chmod 755 /mnt/backups && mkdir -m 777 /mnt/backups/zone")
    page.replacements["--provider cloudflare"] = "--hook /usr/local/bin/dns-records --address b=10.0.0.2 --address c=10.0.0.3"
    enter(page, "shop", page.block("services:"))
    page.run("kith secret set dns-token", stdin="secret")
    page.run("kith ingress dns shop.example --provider")
    page.await_output("echo $(ls /mnt/backups/zone)", "10.0.0.2 10.0.0.3")
    page.run("kith ingress dns", shows="10.0.0.3")
    page.run("kith ingress dns shop.example --address")
    page.await_output("echo zone: $(ls /mnt/backups/zone)", "zone: 10.0.0.3 2001:db8::1 203.0.113.1")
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
    page.run("kith images  ", shows="shop-web")
    page.run("kith images login ghcr.io USER shop", stdin="secret")
    page.await_output("kith secret ls", "shop-registry-ghcr-io")


@scenario("docs/guides/deploy/ingress.md")
def ingress(page, lab):
    lab.provide_images("example/web:1")
    install_program(lab, "/usr/local/bin/assign-address", '#!/bin/sh\necho "$1 $API_TOKEN" > /mnt/backups/assigned\n')
    page.replacements.update({"192.0.2.1": "10.0.0.1", "192.0.2.10": "10.0.0.100", "web1,web2": "a,b"})
    lab.host("a").do("echo 'tag: {role: edge}' >> /etc/kith/kithd.yaml && systemctl restart kithd")
    deploy(page, "shop", page.block("services:"))
    page.run("curl", shows="example/web:1", retry_s=60)
    page.run("kith ingress address 192")
    page.await_output("curl -m 2 -H 'Host: shop.example' http://10.0.0.100/", "example/web:1")
    page.do("kith secret set cloud-token", "secret")
    page.run("kith ingress address 203")
    page.await_output("cat /mnt/backups/assigned", "203.0.113.10 secret")


@scenario("docs/guides/deploy/rolling-updates.md")
def rolling_updates(page, lab):
    lab.provide_images("example/web:1", "example/api:2")
    deploy(page, "shop", page.block("services:"))
    page.do("sed -i s/web:1/api:2/ compose.yaml")
    page.run("kith service rollout", shows="example/api:2")
    page.run("kith service rollback")
    expect("the image", page.do("kith exec web/1 -- cat /srv/index.html"), "example/web:1")


@scenario("docs/guides/deploy/secrets.md")
def secrets(page, lab):
    lab.provide_images("example/api:1")
    install_program(lab, "/usr/bin/api", "#!/bin/sh\nexec sleep 9999\n")
    page.terminal.write("server.key", "key\n")
    page.run("kith secret set db-password", stdin="first\n")
    page.run("pwgen")
    page.apply(page.block("service: api"))
    page.run("kith secret set db-password", stdin="second\n", shows="api")
    expect("the values", page.do("kith exec api -- sh -c 'echo $PW; cat $KEY_FILE'"), "second\nkey\n")
    deploy(page, "shop", page.block("services:"))
    expect("the file", page.do("kith exec shop-api -- cat /run/secrets/db_password"), "second\n")


@scenario("docs/guides/deploy/traefik.md")
def traefik(page, lab):
    lab.provide_images("example/web:1")
    page.replacements["192.0.2.1"] = "10.0.0.1"
    enter(page, "shop", page.block("x-kith:"))
    page.run("kith compose config", shows="ingress")
    page.run("kith deploy")
    page.run("curl", shows="example/web:1", retry_s=60)

    page.run("kith ingress set --http-port 8080")
    chain, key = (base64.b64encode(pathlib.Path(path).read_bytes()).decode() for path in lab.certificate("shop.example"))
    page.terminal.write("acme.json",
                        json.dumps({"ca": {"Certificates": [{"domain": {"main": "shop.example"}, "certificate": chain, "key": key}]}}))
    page.run("kith certs import", shows="imported")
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
    page.run("kith volumes", shows="blog_uploads")
    page.do("cd")

    page.terminal.write("pgdata/rows", "imported\n")
    page.run("kith volume import shop_db ./pgdata")
    page.do("kith volume rm shop_db && rsync -a pgdata/ a:/srv/db")
    page.replacements["old"] = "a"
    page.run("ssh old")
    page.do("kith volume rm shop_db")
    page.terminal.write("/usr/local/bin/docker", DOCKER)
    page.run("sudo kith volume import")


@scenario("docs/guides/deploy/rehearsals.md")
def rehearsals(page, lab):
    def without_varying(text):
        return re.sub(r"rehearsal-\w+|after [\d.]+ s|failed on \w+", "*", text)

    lab.provide_images("postgres:16")
    deploy(page, "shop", DATABASE % "{}" + page.block("snapshots: 2"))
    write_rows(page, "shop-db", "a@example.com")
    page.terminal.write("compose.override.yaml", MIGRATION)
    command = page.take("kith deploy --rehearse")
    printed = without_varying(page.do(command.text, status=1))
    for line in command.output:
        expect_in("the report", without_varying(line), printed)
    expect_rows(page, "shop-db", "a@example.com")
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
