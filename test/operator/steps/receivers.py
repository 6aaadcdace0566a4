"""Steps that add, test and remove receivers of alerts. The webhook that the checks rely on stays."""
import json
from collections.abc import Callable

from convergence import demand, persists
from receiver import serve_webhook
from steps.kinds import step
from world import TIMEOUT_S, World, require


def await_receiver(world: World, name: str, is_expected: bool) -> None:
    def list_differing() -> list[str]:
        return [server.name for server in world.servers
                if (f"name: {name}," in world.execute(["alerts", "rules", "--file"], server, TIMEOUT_S)[1]) != is_expected]

    demand(world, "no-effect", "alerts-add" if is_expected else "alerts-rm", persists(list_differing))


def record_tests(senders: list[str]) -> Callable[[dict[str, str]], None]:
    return lambda alert: senders.extend([alert["subject"]] * (alert["rule"] == "test"))


@step("lifecycle", ("default", "template"), may_overlap=False)
def alert_receiver(world: World, body: str) -> None:
    """A second receiver gets a test from every server. Once it is down, it is refused."""
    require(not world.may_be_mixed and not world.recovering)
    name, directory = "second", world.directory / f"receiver-{next(world.numbers)}"
    senders: list[str] = []
    directory.mkdir()
    (directory / "body.json").write_text('{"content": "{{text}}", "alerts": {{alerts}}}')
    flags = ["--template", str(directory / "body.json"), "--header", "X-Team=shop"] * (body == "template")
    with serve_webhook(directory, record_tests(senders)) as rules:
        url = json.loads(rules.read_text())["receivers"][0]["webhook"]
        if not world.kith("alerts add", name, url, *flags).ok:
            return
        await_receiver(world, name, True)
        senders.clear()
        if world.kith("alerts test", name).ok:
            demand(world, "no-effect", "alerts-test", " ".join(server.name for server in world.servers if server.name not in senders))
        world.kith("alerts rm", name)
        await_receiver(world, name, False)
    refused = world.kith("alerts add", name, url, *flags, may_fail=True)
    demand(world, "no-effect", "alerts-add", f"a receiver that is down was accepted: {refused.output}" * refused.ok)


@step("lifecycle", may_overlap=False)
def heartbeat_receiver(world: World) -> None:
    """A monitor gets the test, and then a heartbeat that no command has asked for."""
    require(not world.may_be_mixed and not world.recovering)
    requests: list[dict[str, str]] = []
    directory = world.directory / f"receiver-{next(world.numbers)}"
    directory.mkdir()
    with serve_webhook(directory, requests.append) as rules:
        url = json.loads(rules.read_text())["receivers"][0]["webhook"]
        if world.kith("alerts add", "monitor", url, "--kind", "heartbeat").ok:
            demand(world, "no-effect", "heartbeat", persists(lambda: ["there was only the test"] * (len(requests) < 2)))
            demand(world, "no-effect", "heartbeat", " ".join({request["rule"] for request in requests} - {"heartbeat"}))
            world.kith("alerts rm", "monitor")
            await_receiver(world, "monitor", False)
