#!/usr/bin/python3
"""Single sign-on in Chromium with a certified issuer, npm's oidc-provider: client secrets, the dashboard, and key rotation."""
import contextlib
import functools
import json
import os
import shutil
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, expect, expect_in, finish, story, wait  # noqa: E402
from drivers.browser import Browser, eventually  # noqa: E402
from fetch import from_npm  # noqa: E402
from test_access import ask, owner, write  # noqa: E402

NET = loopback_net()
ISSUER = "http://%s.9:8443" % NET
SECRET = "s3cr3t:with+odd%20 characters&"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


@contextlib.contextmanager
def issuer(cluster):
    """Each one has a new key, and has forgotten its sessions."""
    command = ["node", os.path.join(cluster.folder, "oidc_issuer.mjs"), ISSUER, SECRET, cluster.dashboard + "callback"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        try:
            if "listening\n" not in process.stdout:
                raise Failed("the issuer has exited")
            yield
        finally:
            process.kill()


def apply_issuer(cluster, name, **keys):
    text = {"issuer": name, "url": ISSUER, "who": "email", "scopes": ["email"],
            "claims": [{"claim": "email", "is": "ada@example.com", "roles": ["operator"]}], **keys}
    return cluster.peers[0].kith("issuer", "apply", write(cluster, "issuer.yaml", json.dumps(text)), "--ack", "all", check=False)


def set_secret(cluster, value):
    cluster.peers[0].kith("secret", "set", "sso", write(cluster, "secret", value + "\n"))


def authenticate(b, name):
    """Fills in the issuer's own forms."""
    b.sees("Sign-in")
    b.run("for (const field of document.querySelectorAll('[name=login], [name=password]')) field.value = arguments[0]", name)
    b.click("button", "Sign-in")
    b.click("button", "Continue")


def forget_sessions(b):
    b.open("about:blank")
    b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})


def log_in(cluster, b, name):
    """Runs `kith login` at the host that did not get the secret from the user. Returns its exit status and output."""
    forget_sessions(b)
    command = [cluster.program("kith"), "login", cluster.dashboard, name, "--timeout", "60s",
               "--dir", os.path.join(cluster.folder, "ada")]
    with subprocess.Popen(command, env={**os.environ, "BROWSER": "true"}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        b.open((process.stdout.readline() + process.stdout.readline()).split()[-1])
        authenticate(b, "ada")
        output = process.stdout.read()
    return process.returncode, output


def expect_login(cluster, b, name):
    expect(name, log_in(cluster, b, name), (0, "you are logged in as ada@example.com, with the roles operator\n"))


def press_button(cluster, b, name):
    forget_sessions(b)
    b.open(cluster.dashboard + "services")
    b.click("button", "Sign in")
    b.click("button", "Sign in with " + name)


def a_client_secret_is_used(cluster, b):
    """`kith login` fails with a wrong secret, and works with the right one. A public client needs none."""
    with issuer(cluster):
        refused = apply_issuer(cluster, "company", client="kith", client_secret_from="sso")
        expect_in(refused.stderr, "kith secret set", refused.stderr)
        set_secret(cluster, "wrong")
        expect("applied", apply_issuer(cluster, "company", client="kith", client_secret_from="sso").returncode, 0)
        status, output = log_in(cluster, b, "company")
        expect(output, (status, "client authentication failed" in output), (1, True))
        set_secret(cluster, SECRET)
        expect("applied", apply_issuer(cluster, "public", client="kith-public").returncode, 0)
        expect_login(cluster, b, "company")
        expect_login(cluster, b, "public")


def logins_go_on_after_a_rotation(cluster, b):
    """The issuer has replaced its key, and nobody has applied it again. The dashboard's buttons work as well."""
    with issuer(cluster):
        expect_login(cluster, b, "company")
        for name in ("company", "public"):
            press_button(cluster, b, name)
            authenticate(b, "ada")
            b.sees("as ada@example.com")
            expect("the page", b.driver.current_url, cluster.dashboard + "services")


def the_dashboard_explains_a_refusal(cluster, b):
    """A person without a role, a cancelled login, a response that this tab did not ask for, and an issuer that is down."""
    with issuer(cluster):
        press_button(cluster, b, "company")
        authenticate(b, "eve")
        b.sees("none of your claims maps to a role")
        press_button(cluster, b, "company")
        b.click("link", "[ Cancel ]")
        b.sees("The issuer rejected the login: End-User aborted interaction")
        b.open(cluster.dashboard + "callback?code=a&state=b")
        b.sees("This login was not started in this tab")
        eventually("an address without the code", lambda: b.driver.current_url == cluster.dashboard)
    status, _, text = ask(cluster.peers[0], "GET", "/api/v1/login/company")
    expect(text, (status, "cannot reach the issuer" in text), (503, True))


def the_secret_stays_sealed(cluster, _):
    """No response, log or file of a host has it, and it cannot be removed while it is in use."""
    first = cluster.peers[0]
    shown = first.kith("issuer", "ls", "-o", "json")
    shown += "".join(ask(first, "GET", "/api/v1/" + p, owner(first))[2] for p in ("login", "issuers"))
    expect(shown, ("s3cr3t" in shown, '"client_secret_from"' in shown), (False, True))
    os.remove(os.path.join(cluster.folder, "secret"))
    found = subprocess.run(["grep", "-rlaD", "skip", "s3cr3t", cluster.folder], capture_output=True, text=True, check=False)
    expect("files with the secret", found.stdout, "")
    expect_in("in use", "used by the issuer company", first.kith("secret", "rm", "sso", check=False).stderr)


def main():
    modules = os.path.join(from_npm("npm-oidc", "oidc-provider@9"), "node_modules")
    with Browser() as b, Cluster(2, net=NET) as cluster:
        os.symlink(modules, os.path.join(cluster.folder, "node_modules"))
        shutil.copy(os.path.join(os.path.dirname(os.path.abspath(__file__)), "oidc_issuer.mjs"), cluster.folder)
        address = "127.0.0.1:%d" % free_port()  # the issuer allows plain HTTP only for this IP address
        cluster.dashboard = "http://%s/ui/" % address
        cluster.peers[0].start()
        cluster.peers[1].start("--http", address)
        cluster.wait_alive(60)
        wait("the dashboard", lambda: socket.create_connection(address.split(":")).close() is None, 30)
        b.look(1440)
        steps = (a_client_secret_is_used, logins_go_on_after_a_rotation, the_dashboard_explains_a_refusal, the_secret_stays_sealed)
        return story(*[functools.partial(step, cluster, b) for step in steps])


if __name__ == "__main__":
    finish(main)
