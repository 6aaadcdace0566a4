"""docs/guides/multi-cluster."""
from manual import Command
from page import scenario
from projects import PROCESS


def create_clusters(page, lab, *names, bus=False):
    """Each has one host, and a context and a prompt of its name."""
    lab.install()
    for name, host in zip(names, lab.servers, strict=False):
        page.do("kith setup --context %s root@%s" % (name, host.name))
        if bus:
            lab.provide_nats(host)
        host.do("printf 'datacenter: %s\\n%s' >> /etc/kith/kithd.yaml && systemctl restart kithd" % (name, "messages: on\\n" * bus))
        page.prompts[name] = lab.terminal(lab.hosts[-1], KITH_CONTEXT=name)
    page.terminal = page.prompts[names[0]]
    return [page.prompts[name] for name in names]


def connect(page, first, second, flags=""):
    page.prompts[first].do("kith bridge create %s %s > bridge.token" % (second, flags))
    page.prompts[second].do("kith bridge join bridge.token")


def apply(terminal, text):
    terminal.write("/tmp/service.yaml", text)
    terminal.do("kith apply /tmp/service.yaml --wait")


@scenario("docs/guides/multi-cluster/peering.md", servers=2, setup=False)
def peering(page, lab):
    eu, us = create_clusters(page, lab, "eu", "us", bus=True)
    apply(eu, PROCESS % "api")
    page.run("kith service endpoints api@eu", shows="10.0.0.1", retry_s=30)
    page.inline("kith bridge eu", on=us)
    page.until("kith bridge export us --export api --streams")
    page.await_output("kith bus queue create mail && kith bus stream create ORDERS 'orders.>' && kith bus send orders.new first", "")
    page.run("kith bus send", retry_s=120)
    page.await_output("kith bus receive mail", "hello")
    page.terminal = us
    page.await_output("kith bus stream ORDERS@eu", "")
    page.start("kith bus receive").await_output("first").stop()
    page.until(None)
    page.inline("kith bridge rm eu", on=us)


@scenario("docs/guides/multi-cluster/failover.md", setup=False)
def failover(page, lab):
    eu, us, _asia = create_clusters(page, lab, "eu", "us", "asia", bus=True)
    for first, second in (("eu", "us"), ("eu", "asia"), ("us", "asia")):
        connect(page, first, second)
    apply(eu, PROCESS % "shop-web")

    def await_active(terminal, other):
        page.terminal = terminal
        page.await_output("kith service endpoints shop-web", "10.0.0.")
        page.await_output("kith realm verify shop", "")
        for cluster, status in ((terminal, 0), (other, 1)):
            page.execute(Command("pgrep -f '[h]ttp.server'"), on=lab.terminal("a" if cluster is eu else "b"), status=status, retry_s=60)

    page.run("kith realm verify", retry_s=60)
    page.run("kith realm takeover shop --drill")
    page.terminal = us
    page.await_output("kith services", "drill-shop-web")
    page.do("kith realm takeover shop --drill 1s")
    for is_lost in (False, True):
        if is_lost:
            lab.network.silence(1)
        page.run("kith realm takeover shop", retry_s=60 * is_lost)
        if is_lost:
            lab.network.heal(1)
        await_active(us, eu)
        page.inline("kith realm takeover shop", on=eu)
        await_active(eu, us)
    page.await_output("kith bus queue create orders", "")
    page.until(None)
    for terminal in (eu, us):
        page.inline("kith realm rm shop", on=terminal)


@scenario("docs/guides/multi-cluster/data-residency.md", servers=2, setup=False)
def data_residency(page, lab):
    eu, us = create_clusters(page, lab, "eu", "us")
    us.do("kith cluster place US")
    eu.do("kith audit on")
    page.save("residency.yml", "residency: customers")
    page.run("kith cluster residency")
    for name in ("api", "crm"):
        apply(eu, PROCESS % name)
    connect(page, "eu", "us", "--export api")
    eu.do("kith bridge export us --export api --export crm --topics 'orders.#'")
    page.run("kith bridge us", shows="customers", retry_s=30)
    subscriber = us.start("kith topic subscribe 'orders.*@eu'")
    eu.start("for n in $(seq 30); do kith topic publish orders.new hello; sleep 1; done")
    subscriber.await_output("hello").stop()
    page.run("kith audit residency", varying=("COUNT", "BYTES", "LAST"), retry_s=150)
