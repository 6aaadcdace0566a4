"""Steps that use and restore the cluster's state."""
import re
import subprocess
from pathlib import Path

from convergence import converge, demand, persists
from deploying import has_releases
from lab import wait
from project import STACK, STORES
from servers import HTTP_PORT, Server, apply_network_faults, power_off_together
from steps.faults import await_voters, begin_incident, repair, start
from steps.kinds import step
from world import TIMEOUT_S, World, require

PUT_KEY = """import http.client, sys
for value, token in (sys.argv[1:], ("intruder", "")):
    api = http.client.HTTPConnection("api.kith.internal", 5486, timeout=30)
    api.request("PUT", "/v1/kv/from-container", value, {"X-Consul-Token": token})
    print(api.getresponse().status, end=" ")
"""


def wrong_value(world: World, key: str, expected: str) -> str:
    values = {server.name: world.execute(["kv", "get", key], server, TIMEOUT_S)[1].strip() for server in world.servers}
    return f"{key} is {values} instead of {expected}" * (set(values.values()) != {expected})


@step("lifecycle", may_overlap=False)
def call_api(world: World) -> None:
    """The worker writes a key through its host's API, first with a token and then without."""
    require(world.in_effect and not world.recovering and has_releases(world))
    server, value = world.choose_server("worker"), str(next(world.numbers))
    token = server.shell(f"cat {server.data}/http.token").strip()
    outcome = world.kith("exec", "-p", STACK, "worker", "--", "python3", "-c", PUT_KEY, value, token)
    world.expect_effect("api", outcome, lambda: f"the statuses are {outcome.output}" * ("200 403" not in outcome.output), within_s=0)
    world.expect_effect("api", outcome, lambda: wrong_value(world, "from-container", value))


def run_setup(world: World, server: Server, *words: str) -> str:
    """Runs `kith setup` with the server's files at the default paths. The test takes the part of systemd."""
    config = world.directory / f"config{next(world.numbers)}"
    config.mkdir()
    (config / "systemctl").write_text(f"#!/bin/sh\ntouch {config}/enabled\n")
    (config / "systemctl").chmod(0o755)
    script = f"""mount -t tmpfs none /run; mkdir -p /run/systemd/system /etc/kith /var/lib/kith
        mount --bind {config} /etc/kith; mount --rbind {server.data} /var/lib/kith
        PATH={config}:$PATH exec {server.build}/kith -a {server.data}/kithd.sock setup --bind {server.address} "$@" """
    with subprocess.Popen(server.command("unshare", "--mount", "sh", "-ec", script, "sh", *words), env=world.environment,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as setup:
        wait(lambda: (config / "enabled").exists() or setup.poll() is not None, TIMEOUT_S)
        server.token = config / "token"
        if setup.poll() is None:
            server.start_daemon()
        output = setup.communicate()[0]
    world.log(f"$ kith setup on {server.name}: status {setup.returncode}\n{output}")
    demand(world, "failed", "setup", output * bool(setup.returncode))
    return output


def boot_without_state(server: Server) -> None:
    server.power_on()
    for path in Path(server.own_disk(server.data)).glob("registry.*"):
        path.unlink()


def can_adopt_all(world: World) -> bool:
    """The repository of a service that returns later would still belong to the previous cluster."""
    in_use = {f"{STACK}-{world.project.service(role)}" for role in STORES.values() if world.project.backups}
    return {path.name for path in world.checkout.backups.iterdir()} <= in_use


@step("hosts", ("db", "standby", "other"), changes_stack=True, quiet=True)
def restore_state(world: World, first: str) -> None:
    """All servers lose the cluster's state, and are set up from its backup. Their disks keep the data, so no write may be lost."""
    require(has_releases(world) and can_adopt_all(world))
    repair(world)
    founder, backup = world.choose_server(first), str(world.directory / f"state{next(world.numbers)}")
    world.kith("kv put", "marker", "saved")
    world.kith("backup", backup, *["--download"] * (first == "other"))
    world.kith("kv put", "marker", "later")
    world.disturb()
    world.recent.append("restore-state")
    world.previous, world.snapshot, world.in_effect, world.should_serve = None, None, False, False
    power_off_together(world.servers)
    for server in world.servers:
        boot_without_state(server)
    invitation = re.findall(r"^  kith setup (.*)$", run_setup(world, founder, "--restore", backup), re.M)[0]
    for server in world.servers:
        if server is not founder:
            run_setup(world, server, *invitation.split())
    await_voters(world)
    demand(world, "no-effect", "setup", persists(lambda: wrong_value(world, "marker", "saved")))
    if world.project.backups:
        demand(world, "remedy", "adopt", persists(lambda: not world.kith("backups adopt", "-p", STACK, *["--force"] * world.emptied).ok))
    converge(world)


def create_key(server: Server, key: str) -> str:
    """The response to a conditional write of the server's name, which needs a majority."""
    return server.shell(f'curl -sS -m {TIMEOUT_S} -X PUT -d {server.name} -H "X-Consul-Token: $(cat {server.data}/http.token)" '
                        f'"http://127.0.0.1:{HTTP_PORT}/v1/kv/{key}?cas=0" 2>&1 || :').strip()


def has_used_founder_token(world: World, server: Server) -> bool:
    """A restore replaces the token, and a rotation of the keys makes it invalid."""
    return server.token == world.directory / "h1.token" and server.token.stat().st_mtime >= (server.keys / "cluster.keys").stat().st_mtime


@step("hosts", changes_stack=True, may_overlap=False)
def wipe_founder(world: World) -> None:
    """The founder loses the cluster's state, and starts with its used token while it is cut off. It must not decide alone."""
    require(world.in_effect and not world.may_be_mixed and not world.recovering and not world.remote)
    founder, other = world.servers[:2]
    require(has_used_founder_token(world, founder))
    key = f"lock{next(world.numbers)}"
    demand(world, "failed", "conditional-write", persists(lambda: "it is refused" * (create_key(other, key) not in ("true", "false"))))
    begin_incident(world, "partition", [founder])
    founder.power_off(sync=True)
    founder.faults.add("partition")
    apply_network_faults(world.servers)
    boot_without_state(founder)
    log = Path(f"{founder.data}.log")
    offset = log.stat().st_size
    start(world, [founder])
    demand(world, "no-effect", "used-token", persists(lambda: "no warning" * (b"no second cluster" not in log.read_bytes()[offset:])))
    response = create_key(founder, key)
    demand(world, "no-effect", "used-token", f"a conditional write returns {response!r}" * ("started empty" not in response))
    world.overlap_incidents()
    founder.faults.clear()
    apply_network_faults(world.servers)
    demand(world, "remedy", "join", persists(lambda: not world.kith("join", other.address, via=founder).ok))
    demand(world, "no-recovery", "keys", persists(lambda: wrong_value(world, key, other.name)))
    await_voters(world)
    converge(world)
