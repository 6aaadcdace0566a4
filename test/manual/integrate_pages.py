"""docs/guides/integrate. test/cluster has the tests of their configuration files."""
from cluster import ROOT
from debian_hosts import run
from lab import PACKAGES
from page import scenario
from projects import PROCESS


@scenario("docs/guides/integrate/api-clients.md")
def api_clients(page, _lab):
    page.run("export KITH_URL")
    for command in ("cd", "npm", "npx", "npx", "node", "cd", "deploy/"):  # the lab cannot reach npm
        page.delegate(command, "test/cluster/long_api_clients.py")


@scenario("docs/guides/integrate/dns-resolvers.md")
def dns_resolvers(page, lab):
    page.apply(PROCESS % "web" + "tags: [v1]\n")
    page.terminal = lab.terminal("a")
    page.replacements["10.0.0.7"] = "10.0.0.2"
    page.run("dig", shows="ANSWER: 1", retry_s=10)
    page.run("dig", shows="b.node.kith")
    page.run("kdig", shows="tag=v1")
    page.do("systemctl stop kithd")
    page.replacements["..."] = "--config /etc/kith/kithd.yaml"
    page.start("kithd")
    page.do("echo nameserver 127.0.0.1 > /etc/resolv.conf")
    page.await_output("getent hosts web.service.kith", "10.0.0.")


@scenario("docs/guides/integrate/libkith.md")
def libkith(page, lab):
    page.apply(PROCESS % "api")
    [endpoint] = page.query("endpoints api")
    page.terminal = lab.terminal("a")
    page.do("mkdir -p build deploy/examples && cp -r %s build/packages" % PACKAGES)
    run("cp", "-r", ROOT + "/deploy/examples/lookup", lab.host("a").path("/root/deploy/examples"))
    page.start("./lookup").await_output(str(endpoint["port"])).stop()


@scenario("docs/guides/integrate/prometheus.md")
def prometheus(page, lab):
    lab.host("b").do("""sed -i 's/^http: ./&"10.0.0.2:5486", /' /etc/kith/kithd.yaml && systemctl restart kithd""")
    page.run("kith token create")
    page.await_output('curl -H "Authorization: Bearer $(cat kith.token)" http://10.0.0.2:5486/metrics', "kith_")


@scenario("docs/guides/integrate/opentelemetry.md")
def opentelemetry(page, _lab):
    """The lab has no receiver. test/cluster/observability/long_otlp.py has one."""
    page.replacements["10.0.0.9"] = "10.0.0.2"
    page.run("kith cluster telemetry set --endpoint")
    page.do("echo Bearer 8f14e45fceea > token.txt")
    page.run("kith cluster telemetry set --secret")
    page.run("kith cluster telemetry", shows="no response from the receiver", retry_s=30)
    page.run("kith cluster telemetry off", shows="telemetry is off")
