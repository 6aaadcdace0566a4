"""Team A tries the routes of the bus's HTTP gateway on a function of team B. These steps turn the bus on, so they are last."""
import json
from typing import Any

from cluster import expect
from gateway_lab import Client, await_bus
from job_lab import await_result, submit
from teams import INGRESS, QUICK, Teams

# Each request to this handler is recorded, and gets B's marker.
HANDLER = """mkdir -p /tmp/www/cgi-bin; cd /tmp/www; : > calls
printf '#!/bin/sh\\necho "$$HTTP_KITH_CALLER" >> /tmp/www/calls; echo; echo \\\\"$$PASSWORD\\\\"' > cgi-bin/secret
chmod +x cgi-bin/secret; exec httpd -f"""


def deploy(teams: Teams, who: str, stack: str, **extension: Any) -> Client:
    service = {"image": "@IMAGE@", "entrypoint": ["sh", "-c", HANDLER], "expose": ["80"], "x-kith": {**QUICK, **extension},
               "environment": {"PASSWORD": teams.marker if who == "b" else "of-a"}}
    status, output = teams.deploy(who, stack, {"services": {"rpc": service}})
    expect("the deploy: " + output, status, 0)
    found = teams.must(who, "exec", stack + "-rpc", "--", "grep", "api.kith.internal", "/etc/hosts")  # the same address
    return Client(teams.cluster.container(teams.running(stack + "-rpc")), found.split()[0])


def check_queues_and_results(teams: Teams, a: Client, b: Client) -> None:
    id_ = submit(b, "/queue/jobs", {})
    expect("B's result", await_result(b, id_).json, teams.marker)
    for name in "a-b:jobs", "a-b%3Ajobs", "jobs", "news", "later.a-b:jobs", "_CALL", "_RESULT.%s.a-b" % id_, "dead.a-b:jobs.workers.x":
        for route in "/queue/", "/publish/":
            expect(route + name, a.post(route + name, {}, {"Kith-Owner": "a-b"}).status in (400, 403, 404), True)
    a.post("/call/a-b:secret", {}, {"Prefer": "respond-async"}).expect_error(403, "forbidden")
    a.request("GET", "/results/" + id_, headers={"Kith-Owner": "a-b"}).expect_error(404, "not_found")
    a.get("/results/%s.a-b" % id_).expect_error(400, "bad_request")
    for words in ("send", "a-b:jobs", "{}"), ("receive", "a-b:jobs"), ("receive", "KITH-RESULTS-a-b"), ("queue", "rm", "a-b:jobs"):
        expect("`kith %s` of A fails" % " ".join(words), teams.kith("a", *words)[0] != 0, True)
    expect("B's callers", teams.must("b", "exec", "a-b-rpc", "--", "cat", "/tmp/www/calls").split(), ["a-b-rpc"] * 2)


def the_gateway_keeps_teams_apart(teams: Teams) -> None:
    """No route of the gateway reaches B's handlers, whatever A calls them or claims to be."""
    teams.peer.kill()
    teams.peer.start("--ingress", "%s:%d" % (teams.peer.addr, INGRESS), "--messages")
    teams.cluster.wait_alive(60)
    await_bus(teams.cluster)
    secret = {"path": "/cgi-bin/secret", "pure": True}
    b = deploy(teams, "b", "a-b", functions={"secret": secret}, queues={"jobs": {"path": secret["path"], "topics": ["news"]}})
    a = deploy(teams, "a", "axe", functions={"secret": {**secret, "export": True}}, messages={"publish": ["a.>"]})
    expect("each team's own function", [team.post("/call/secret").json for team in (b, a)], [teams.marker, "of-a"])
    for name in "a-b:secret", "a-b:secret@1", "a-b%3Asecret", "_V.1.a-b:secret", "a.>", "a.*", "$JS.API.STREAM.LIST", "secret@1%0d%0aX:1":
        for path, body in ("/call/" + name, {}), ("/workflow", {"calls": [{"id": "x", "call": name.replace("%0d%0a", "\r\n")}]}):
            for headers in {}, {"Kith-Caller": "a-b-rpc", "X-Forwarded-For": teams.running("a-b-rpc")["addr"]}:
                response = a.post(path, body, headers)
                teams.check_output(path, response.body.decode())
                expect("%s %s: %r" % (path, json.dumps(body), response.body), response.status in (400, 403, 404), True)
    a.post("/call/a-b:secret", {}, {"Authorization": "Bearer " + teams.tokens["a"]}).expect_error(401, "unknown_caller")
    expect("`kith call` of A fails", teams.kith("a", "call", "a-b:secret")[0] != 0, True)
    expect("B's callers", teams.must("b", "exec", "a-b-rpc", "--", "cat", "/tmp/www/calls").split(), ["a-b-rpc"])
    check_queues_and_results(teams, a, b)


STEPS = [the_gateway_keeps_teams_apart]
