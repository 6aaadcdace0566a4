"""A reader's world: Debian servers a, b, c and so on at 10.0.0.N, a laptop, and stand-ins for Docker Hub and Let's Encrypt.

No packet leaves it."""
import contextlib
import os
import pathlib
import shlex
import signal
import subprocess
import tempfile

import images
import postgres_images
from cluster import ROOT, Failed, wait
from debian_hosts import DebianHosts, remove_cgroups, run
from drivers.pebble import Pebble
from fetch import fetched
from networked import inside

TOOLS = "python3,curl,bind9-dnsutils,knot-dnsutils,pwgen,gcc,libc6-dev,pkgconf,buildah,procps,iproute2,openssl"
PACKAGES = "/srv/kith-packages"
STORAGE = '[storage]\ndriver = "vfs"\ngraphroot = "/var/lib/containers"\nrunroot = "/run/containers"\n'  # the root is an overlay
NAMES = "a.example.com shop.example nas.example"  # of the first host


def server(port):
    return {"Cmd": ["sh", "-c", "trap 'exit 0' TERM; echo listening; httpd -f -p %d -h /srv & wait" % port]}


DATABASE = {"Cmd": ["sh", "-c", "trap 'exit 0' TERM; cd /var/lib/postgresql/data; test -f rows || echo first > rows; sleep 9999 & wait"],
            "Healthcheck": {"Test": ["CMD", "test", "-f", "/var/lib/postgresql/data/rows"], "Interval": 10**9}}
IMAGES = {"example/web:1": server(8000), "example/api:1": server(8000), "example/api:2": server(8000), "nginx:1.25": server(80),
          "wordpress:6": server(80), "busybox:1.36": {"Cmd": ["sh"]}, "postgres:16": DATABASE}
IMAGES.update({name: server(8000) for name in ("example/web:2", "example/shop:1", "example/shop:2", "example/shop:3")})
IMAGES["example/web:3"] = {"Cmd": ["sh", "-c", "echo 'SESSION_KEY is not set'; exit 1"]}
PROGRAMS = {"postgres:16": {"pg_isready": "test -f /var/lib/postgresql/data/rows"},
            "example/shop:1": {"migrate": "echo applied 001_create_users"},
            "example/shop:2": {"migrate": "echo applied 002_create_orders"},
            "example/shop:3": {"migrate": """echo 'ERROR:  could not create unique index "users_email_key"'; exit 1"""}}


class Process:
    """Its output goes to a file, because `ssh -f` and daemons would keep a pipe open."""

    def __init__(self, argv, text, stdin, environment):
        self.text, self.file = text, tempfile.NamedTemporaryFile()  # noqa: SIM115
        self.process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=self.file, stderr=self.file, env=environment,
                                        start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        with contextlib.suppress(BrokenPipeError), self.process.stdin as pipe:
            pipe.write(stdin.encode())

    @property
    def output(self):
        return pathlib.Path(self.file.name).read_text(errors="replace")

    def wait(self, seconds=400):
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired as e:
            self.stop(signal.SIGKILL)
            raise Failed("`%s` still runs after %d s:\n%s" % (self.text, seconds, self.output)) from e

    def await_output(self, part, seconds=120):
        try:
            wait("`%s` to print %r" % (self.text, part), lambda: part in self.output or self.process.poll() is not None, seconds)
        except Failed as e:
            raise Failed("%s:\n%s" % (e, self.output)) from e
        if part not in self.output:
            raise Failed("`%s` has exited without printing %r:\n%s" % (self.text, part, self.output))
        return self

    def stop(self, number=signal.SIGINT):
        if self.process.poll() is None:
            os.killpg(self.process.pid, number)
            self.wait(120)


class Terminal:
    """A shell that keeps its directory and its exported variables from one command to the next."""

    def __init__(self, lab, prefix, state, environment):
        self.lab, self.prefix, self.state, self.environment = lab, prefix, state, environment

    def start(self, text, stdin=""):
        script = 'if [ -f $0 ]; then . $0; else cd; fi\n%s\nset -- $?; { export -p; printf "cd %%q" "$PWD"; } > $0; exit $1' % text
        process = Process([*self.prefix, "bash", "-o", "pipefail", "-c", script, self.state], text, stdin, self.environment)
        self.lab.processes.append(process)
        return process

    def do(self, text, stdin="", status=0):
        process = self.start(text, stdin)
        if process.wait() != status:
            raise Failed("`%s` has exited with %d:\n%s" % (text, process.wait(), process.output[-2000:]))
        return process.output

    def write(self, path, text):
        self.do("mkdir -p $(dirname {0}) && cat > {0} && chmod {1} {0}".format(path, 755 if text.startswith("#!") else 644), text)


class ManualLab(DebianHosts):
    """Kith's dependencies are installed everywhere, and its packages are in build/packages on the laptop."""

    def __init__(self, packages, servers):
        package = str(next(pathlib.Path(packages).glob("kith_*.deb")))
        self.shared = tempfile.TemporaryDirectory(prefix="kith-backups-")
        super().__init__(package, ["bookworm"] * (servers + 1), "10.0.0", {PACKAGES: packages, "/mnt/backups": self.shared.name},
                         preinstalled=TOOLS + "," + dependencies(package))
        self.servers, self.processes, self.exits = self.hosts[:-1], [], contextlib.ExitStack()
        self.outside, self.outside_address = "/run/netns/" + self.network.name(self.laptop), self.network.address(self.laptop)
        self.registry, self.pushed = None, set()

    def __enter__(self):
        super().__enter__()
        with contextlib.ExitStack() as stack:
            stack.push(self)
            for host in self.hosts:
                self.configure(host)
            self.me = self.terminal(self.hosts[-1])
            self.me.do("mkdir build && cp -r %s build/packages && cp build/packages/kith_*.deb ." % PACKAGES)
            stack.pop_all()
        return self

    def __exit__(self, *more):
        with self.shared, contextlib.ExitStack() as stack:
            stack.callback(super().__exit__, *more)
            stack.push(self.exits)
            for process in self.processes:
                stack.callback(process.stop)

    def configure(self, host):
        names = "".join("%s %s %s\n" % (h.address, h.name, NAMES if h.number == 1 else "") for h in self.hosts)
        host.path("/etc/hosts").write_text("127.0.0.1 localhost\n%s%s id.example.com\n" % (names, self.outside_address))
        host.path("/etc/containers/registries.conf").write_text(
            'unqualified-search-registries = ["docker.io"]\n[[registry]]\nprefix = "docker.io"\nlocation = "%s:5000"\ninsecure = true\n'
            % self.outside_address)
        host.path("/etc/containers/storage.conf").write_text(STORAGE)
        host.path("/etc/ssh/ssh_known_hosts").write_text("* " + host.path("/etc/ssh/ssh_host_ed25519_key.pub").read_text())
        host.do("for user in root admin; do home=$(getent passwd $user | cut -d: -f6); mkdir -p $home/.ssh;"
                " (echo fail-with-body; echo no-progress-meter) > $home/.curlrc;"
                ' (umask 77; echo "%s" > $home/.ssh/id_ed25519); chown -R $user $home; done' % (self.directory / "key").read_text().strip())
        host.do("ip route add default via " + self.outside_address)  # which forwards nothing
        host.add_loop_devices()

    def terminal(self, host, user="root", **variables):
        host = self.host(host) if isinstance(host, str) else host
        become = ["setpriv", "--reuid", user, "--regid", user, "--init-groups"]
        return Terminal(self, ["nsenter", "--all", "--target", str(host.pid), *become], "/tmp/terminal-" + os.urandom(4).hex(),
                        {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root" if user == "root" else "/home/" + user,
                         "DEBIAN_FRONTEND": "noninteractive", "BUILDAH_ISOLATION": "chroot", **variables})

    def checkout(self):
        """A terminal in this checkout, with a loopback interface of its own."""
        fetched(["redis-server", "redis-tools"], "usr/bin/redis-server")  # for scripts/up, which has no network there
        terminal = Terminal(self, self.network.command(self.laptop, []), str(self.directory / os.urandom(4).hex()),
                            {**self.environment, "HOME": os.environ["HOME"], "KITH_DIR": str(self.directory / "home")})
        terminal.do("cd " + shlex.quote(ROOT))
        return terminal

    def host(self, name):
        return next(host for host in self.hosts if host.name == name)

    def power_on(self, host):
        remove_cgroups(host.cgroup)
        self.network.heal(host.number)
        host.boot()
        wait("%s to boot" % host.name, host.booted, 180, 0.3)

    def install(self):
        self.me.do("dpkg -i kith_*.deb")

    def provide_images(self, *names):
        """Each stand-in is busybox. A server responds with the name of its image."""
        layout = str(self.directory / "layout")
        images.registry_program()  # may be downloaded, which is not possible in the lab
        with inside(self.outside):
            if not self.registry:
                self.registry = images.Registry(str(self.directory), self.outside_address + ":5000")
                self.exits.callback(self.registry.stop)
            for name in set(names) - self.pushed:
                self.pushed.add(name)
                files = {"srv": None, "srv/index.html": name, "srv/healthz": "ok", "tmp": None, "var/lib/postgresql/data": None}
                files.update({"bin/" + program: "#!/bin/sh\n%s\n" % text for program, text in PROGRAMS.get(name, {}).items()})
                images.write_image(layout, str(len(self.pushed)), [images.layer(files)], {"Env": ["PATH=/bin"], **IMAGES[name]})
                self.registry.push(layout, str(len(self.pushed)), name if "/" in name else "library/" + name)

    def provide_postgres(self):
        """A real PostgreSQL, as postgres:15."""
        _, layout, tag = postgres_images.reference(15).split(":")
        self.provide_images()
        with inside(self.outside):
            self.registry.push(layout, tag, "library/postgres:15")

    def provide_ca(self):
        """Returns it, and the flags that make `kith certs enable` use it."""
        ca = self.exits.enter_context(Pebble(self.outside, self.outside_address, str(self.directory)))
        ca.resolve("shop.example", self.hosts[0].address)
        self.me.write("/root/ca.pem", pathlib.Path(ca.api_certificate).read_text())
        self.trust(ca.root)
        return ca, "--ca %s --ca-cert /root/ca.pem" % ca.url

    def trust(self, certificate):
        self.me.do("cat >> /etc/ssl/certs/ca-certificates.crt", certificate)

    def certificate(self, name):
        """The paths of a new certificate that the laptop trusts, and of its key."""
        paths = self.directory / (name + ".pem"), self.directory / (name + ".key")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=" + name,
            "-addext", "subjectAltName=DNS:" + name, "-out", paths[0], "-keyout", paths[1])
        self.trust(paths[0].read_text())
        return paths

    def provide_nats(self, host):
        run("cp", fetched(["nats-server"], "usr/sbin/nats-server"), host.path("/usr/local/bin/"))


def dependencies(package):
    fields = run("dpkg-deb", "--show", "--showformat=${Depends}, ${Recommends}", package)
    return ",".join(field.split()[0] for field in fields.split(","))
