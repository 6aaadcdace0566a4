"""README.md, docs/getting-started, and the other ways to install."""
import re

from cluster import expect
from lab import PACKAGES, ManualLab
from page import Page, scenario

IMAGE_TEST, KUBERNETES_TEST = "test/container/test_image.py", "test/container/test_kubernetes.py"


def start_local_cluster(page, lab):
    """Returns its process and its socket. The page continues in a second terminal."""
    up = page.start("scripts/up", on=lab.checkout()).await_output("export KITH_ADDR=", 1800)
    page.terminal, page.replacements = lab.checkout(), {}
    return up, re.search(r"KITH_ADDR=(\S+)", up.output)[1]


@scenario("README.md", setup=False)
def readme(page, lab):
    lab.provide_images("example/web:1", "postgres:16")
    page.replacements["--accept-terms"] = "--accept-terms " + lab.provide_ca()[1]
    page.save("shop/compose.yaml", "# shop/compose.yaml")
    page.do("echo FROM example/web:1 > shop/Dockerfile; echo DB_PASSWORD=secret > shop/.env")
    page.delegate("scripts/package", "scripts/soak")
    page.run("cd shop")
    page.await_output("curl https://shop.example", "example/web:1")

    up, socket = start_local_cluster(page, lab)
    page.delegate("scripts/test", ".ci/run")
    page.replacements["/tmp/kith-.../h1/kithd.sock"] = socket
    page.run("kith services", varying=("COORDINATOR",))
    page.start("kith events --follow").await_output("api").stop()
    page.run('curl "http', shows='"port"')
    changes = page.start("curl -N")
    page.do("kith restart web --wait")
    changes.await_output("web").stop()
    page.run("curl http://127.0.0.1:5486/v1", shows='"Service"')
    page.run("curl http://127.0.0.1:5486/metrics", shows="kith_")
    page.run("dig", shows="ANSWER: 2")
    up.stop()


@scenario("docs/getting-started/quickstart.md", servers=0, setup=False)
def quickstart(page, lab):
    up, socket = start_local_cluster(page, lab)
    page.do("export KITH_ADDR=" + socket)
    page.run("kith host drain")
    expect("instances on h2", "h2" in page.run("kith instance ls"), False)
    page.until("scripts/up --once")
    up.stop()
    page.run("scripts/up --once", on=lab.checkout(), shows="all others know after")
    page.delegate("sudo scripts/up --stack", "test/cluster/test_up.py")


@scenario("docs/getting-started/first-service.md")
def first_service(page, _lab):
    page.save("hello.yaml", "service: hello")
    page.run("kith instance ls", varying=("NODE", "ADDR", "PORTS"))
    page.run("kith service endpoints", varying=("ADDR", "PORT", "LATENCY_MS"))
    page.until("kith service diff")
    page.do("sed -i 's/GREETING: one/GREETING: two/' hello.yaml")
    page.run("kith service diff", shows="two")
    page.run("kith service rollback")
    expect("the variable", page.do("kith exec hello/0 -- printenv GREETING"), "one\n")
    page.run("kith scale")
    expect("endpoints", len(page.query("endpoints hello")), 3)


def prepare_host_build(page, lab):
    lab.provide_images("example/web:1")
    page.terminal.write("shop/Dockerfile", "FROM example/web:1\n")
    if "memory" not in lab.servers[0].do("cat /sys/fs/cgroup/cgroup.controllers"):
        page.replacements["deploy"] = "deploy --build-memory 0"


@scenario("docs/getting-started/macos-and-windows.md", setup=False)
def macos_and_windows(page, lab):
    prepare_host_build(page, lab)
    page.terminal.write("shop/compose.yaml", "services: {web: {build: .}}\n")
    page.do("cp %s/kith_*.deb kith.deb && dpkg-deb -x kith.deb unpacked && export PATH=$PATH:$PWD/unpacked/usr/bin" % PACKAGES)
    page.run("kith-ssh logs", shows="listening", retry_s=60)


@scenario("docs/guides/deploy/host-builds.md")
def host_builds(page, lab):
    prepare_host_build(page, lab)
    page.save("shop/compose.yaml", "# compose.yaml")
    page.do("cd shop")
    page.run("tar")
    page.await_output("kith exec -p shop web -- sh -c 'echo $GREETING.'", "hi.")


@scenario("docs/getting-started/from-compose.md")
def from_compose(page, lab):
    lab.provide_images("example/web:1", "postgres:16")
    page.save("shop/compose.yaml", "services:")
    page.do("echo DB_PASSWORD=secret > shop/.env")
    page.run("curl", shows="example/web:1")
    page.inline("kith ps", shows="web")
    page.terminal.start("kith logs -f web").await_output("listening").stop()
    page.replacements.update({"./migrate": "true"})
    for text in ("kith exec web -- sh", "kith exec web/1 -- sh", "kith run web -- ./migrate", "kith restart web", "kith scale web 5",
                 "kith compose config", "kith stacks"):
        page.inline(text)
    reference = Page(lab, "docs/reference/compose.md")
    reference.save("compose.yaml", "x-kith:")
    page.do("kith deploy --remove-orphans")
    reference.until(None)
    page.inline("kith down --volumes")


@scenario("docs/getting-started/install.md", servers=4, setup=False)
def install(page, _lab):
    page.delegate("scripts/package", "scripts/soak")
    page.run("kith members", varying=("INCARNATION", "RTT_MS"))
    page.run("kith status")
    page.delegate("scripts/package --arch", "scripts/soak")
    page.run("kith setup --package")
    page.inline("kith setup root@d")
    expect("hosts", len(page.query("members")), 4)


@scenario("docs/guides/operate/installation.md", servers=6, setup=False)
def installation(page: Page, lab: ManualLab) -> None:
    lab.install()
    page.terminal, first, second = lab.terminal(lab.hosts[-1], "admin"), lab.terminal("e"), lab.terminal("f")
    page.replacements.update({"10.0.0.1": "10.0.0.5", "10.0.0.2": "10.0.0.6"})
    for start in "sudo curl", "echo", "sudo apt update", "sudo apt install":
        page.delegate(start, "test/support/test_release.py")
    page.until("kithd")
    page.do("scp founder.token root@e: && scp token root@f:")
    for terminal in (first, second):
        terminal.do("dpkg -i %s/kith_*.deb" % PACKAGES)
        page.start("kithd", on=terminal)
    page.terminal = first
    page.await_output("kith members | grep -c alive", "2")

    page.terminal = lab.terminal(lab.hosts[-1], "guest")
    page.delegate("deploy/container/build", "scripts/soak")
    page.delegate("podman run", IMAGE_TEST)
    page.delegate("podman exec", IMAGE_TEST)
    page.do("rm -r .config/kith token")
    for _ in range(4):
        page.delegate("kubectl", KUBERNETES_TEST)


@scenario("docs/getting-started/remote-access.md")
def remote_access(page, _lab):
    page.run("kith --context production members", shows="alive")
    page.inline("kith context ls", shows="production")
