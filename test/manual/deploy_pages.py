"""docs/guides/deploy."""
import pathlib

from cluster import expect
from drivers.pebble import PROVIDER_PORT
from page import scenario
from projects import DATABASE, PROCESS, WEB, deploy, enter, expect_rows, lose, write_rows

DOCKER = '#!/bin/sh\ncase "$1 $2" in "volume ls") echo shop_db;; "volume inspect") echo "local 0 /root/pgdata";; esac\n'
SERVER = '#!/bin/sh\nexec python3 -m http.server --bind "${1%:*}" "${1##*:}"\n'


def install_program(lab, path, text):
    for host in lab.servers:
        lab.terminal(host).write(path, text)


@scenario("docs/guides/deploy/autoscaling.md")
def autoscaling(page, lab):
    lab.provide_images("example/web:1")
    page.save("web.yaml", "service: web")
    page.run("kith why web")
    expect("endpoints", len(page.query("endpoints web")), 2)
    page.run("kith scale backtest", retry_s=120)
    page.inline("kith scale web 8")
    deploy(page, "shop", page.block("services:"))
    page.inline("kith import compose --stack shop compose.yaml > web.yaml")
    page.await_output("kith scale backtest web.yaml --since 2d", "shop-web")


@scenario("docs/guides/deploy/canary.md")
def canary(page, lab):
    lab.provide_images("example/api:1", "example/api:2")
    stable = page.block("service: api\n") + "ingress: shop.example\n"
    page.apply(stable.replace("traffic:", "# traffic:"))
    page.save("api-v2.yaml", "service: api-v2")
    page.terminal.write("api.yaml", stable)
    page.run("kith apply api.yaml")
    page.await_output("curl -s 'http://shop.example/?[1-50]'", "example/api:2")
    page.run("kith why api", shows="api-v2 gets 10 %")
    page.until("kith apply api.yaml --wait")
    page.do("sed -i '/traffic:/d; s/api:1/api:2/' api.yaml")
    page.run("kith rm api-v2")
    expect("responses", page.do("curl -s 'http://shop.example/?[1-50]'"), "example/api:2" * 50)
    deploy(page, "shop", page.block("name: shop"))
    page.await_output("curl -s -H 'Host: api.example' 'http://a/?[1-50]'", "example/api:2")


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


@scenario("docs/guides/deploy/containers.md")
def containers(page, lab):
    lab.provide_images("nginx:1.25")
    page.save("web.yaml", "service: web")
    if "memory" not in lab.host("a").do("cat /sys/fs/cgroup/cgroup.controllers"):  # it is bound to cgroup v1 on this machine
        page.do("sed -i /^resources:/d web.yaml")
    page.run("kith logs web", shows="listening")
    page.run("kith exec", stdin="cat /srv/index.html", shows="nginx:1.25")


@scenario("docs/guides/deploy/cron-jobs.md")
def cron_jobs(page, lab):
    lab.provide_images("busybox:1.36")
    page.save("nightly.yaml", "service: nightly")
    page.run("kith run nightly", shows="done")
    page.run("kith jobs", shows="nightly")
    for text in ("kith jobs nightly", "kith stop nightly", "kith start nightly"):
        page.inline(text)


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
    page.inline("kith deploy")
    page.run("kith certs", shows="valid", retry_s=120)
    page.run("curl", shows="example/web:1", retry_s=30)

    page.replacements["hetzner --secret HETZNER_API_KEY"] = (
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
    for text in ("kith certs settings", "kith certs disable"):
        page.inline(text)


@scenario("docs/guides/deploy/images.md")
def images(page, lab):
    lab.provide_images("example/web:1")
    enter(page, "shop", "services:\n  web:\n    build: .\n")
    page.do("echo FROM example/web:1 > Dockerfile && buildah build -t app:1.4 . && buildah push app:1.4 oci:layout:app"
            " && buildah push app:1.4 docker-archive:app.tar:app:1.4 && echo secret > token.txt")
    page.run("kith images ", shows="shop-web")
    page.run("kith images login ghcr.io USER shop", stdin="secret")
    page.await_output("kith secret list", "shop-registry-ghcr-io")


@scenario("docs/guides/deploy/ingress.md")
def ingress(page, lab):
    install_program(lab, "/srv/shop", SERVER)
    install_program(lab, "/usr/local/bin/assign-address", '#!/bin/sh\necho "$1 $API_TOKEN" > /mnt/backups/assigned\n')
    page.replacements.update({"192.0.2.1": "10.0.0.1", "192.0.2.10": "10.0.0.100", "web1,web2": "a,b"})
    lab.host("a").do("echo 'tag: {role: edge}' >> /etc/kith/kithd.yaml && systemctl restart kithd")
    page.apply(page.block("service: shop"))
    page.run("curl", shows="Directory listing", retry_s=60)
    page.run("kith ingress address 192")
    page.await_output("curl -m 2 -H 'Host: shop.example' http://10.0.0.100/", "Directory listing")
    page.do("kith secret set cloud-token", "secret")
    page.run("kith ingress address 203")
    page.await_output("cat /mnt/backups/assigned", "203.0.113.10 secret")


@scenario("docs/guides/deploy/rolling-updates.md")
def rolling_updates(page, lab):
    lab.provide_images("example/web:1", "example/api:2")
    page.apply(WEB % ("web", 2))
    page.terminal.write("web.yaml", (WEB % ("web", 2)).replace("web:1", "api:2") + page.block("min_up"))
    page.run("kith diff", shows="example/api:2")
    page.run("kith rollout", shows="example/web:1")
    page.run("kith rollback")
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
    page.run("kith restart")
    expect("the values", page.do("kith exec api -- sh -c 'echo $PW; cat $KEY_FILE'"), "second\nkey\n")
    deploy(page, "shop", page.block("services:"))
    expect("the file", page.do("kith exec shop-api -- cat /run/secrets/db_password"), "second\n")


@scenario("docs/guides/deploy/volumes.md")
def volumes(page, lab):
    lab.provide_images("wordpress:6", "postgres:16")
    page.terminal.write("php.ini", "memory_limit = 64M\n")
    page.save("wordpress.yaml", "service: wordpress")
    page.do("kith apply wordpress.yaml --wait")
    page.run("kith volumes", varying=("HOST", "SIZE"), retry_s=30)

    page.terminal.write("pgdata/rows", "imported\n")
    page.run("kith volume import shop_db ./pgdata")
    page.do("kith volume rm shop_db && rsync -a pgdata/ a:/srv/db")
    page.replacements["old"] = "a"
    page.run("ssh old")
    page.do("kith volume rm shop_db")
    page.terminal.write("/usr/local/bin/docker", DOCKER)
    page.run("sudo kith volume import")

    page.do("rm /usr/local/bin/docker && kith volume move shop_db c --wait")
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
