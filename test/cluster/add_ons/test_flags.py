#!/usr/bin/python3
"""Feature flags on two real hosts: set by kith, read by HTTP and OFREP, withdrawn by what applications report."""
import os
import random
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402
from flag_users import Application  # noqa: E402

ALL = "/ofrep/v1/evaluate/flags"


def refused(peer, words, part):
    try:
        peer.kith("flag", *words)
    except Failed as e:
        if part in str(e):
            return
        raise
    raise Failed("kith flag %s was taken" % " ".join(words))


def rules_hold_on_the_other_host(cluster):
    """What kith sets on one host is read on the other, with its type, by user, service and host."""
    here, there = cluster.peers
    app = Application(there)
    here.kith("flag", "set", "limit", "10")
    here.kith("flag", "set", "limit", "20", "hosts=h2")
    here.kith("flag", "set", "limit", "30", "users=u1,42", "services=web")
    here.kith("flag", "set", "theme", '{"dark": true}')
    wait("the flags are there", lambda: app.value("theme") == {"dark": True} and app.value("limit") == 20 and
         app.call("GET", "/api/v1/flags/limit/value?user=u1&service=web")[1]["value"] == 30, 20)
    expect("by number", app.call("POST", ALL + "/limit", {"context": {"targetingKey": 42, "service": "web"}})[:2],
           (200, {"key": "limit", "value": 30, "reason": "TARGETING_MATCH", "variant": "rule-1"}))
    expect("here", here.kith("flag", "get", "limit", "user=u1"), "10\n")
    expect("no service", [s["name"] for s in app.call("GET", "/api/v1/services")[1]], [])
    refused(here, ["set", "limit", "many"], "of type int")
    refused(here, ["rollout", "limit", "5", "50"], "a share must be above 0%")


def ofrep_is_answered_as_its_document_says(cluster):
    """Errors have OpenFeature's codes; all flags at once have an ETag; reports need the token."""
    app = Application(cluster.peers[1])
    for path, body, status, code in [("/none", {}, 404, "FLAG_NOT_FOUND"), ("/limit", "{", 400, "PARSE_ERROR"),
                                     ("/limit", {"context": {"targetingKey": []}}, 400, "INVALID_CONTEXT")]:
        got, answer, _ = app.call("POST", ALL + path, body)
        expect(code, (got, answer["errorCode"], answer["key"]), (status, code, path[1:]))
    _, answer, headers = app.call("POST", ALL, {})
    expect("all", [flag["key"] for flag in answer["flags"]], ["limit", "theme"])
    here = cluster.peers[0]
    here.kith("flag", "set", "beta", "false")
    here.kith("flag", "set", "beta", "true", "users=u1")
    wait("the rule", lambda: app.value("beta", "u1"), 20)
    expect("a reason that OFREP has", app.call("POST", ALL + "/beta", {})[1]["reason"], "UNKNOWN")
    expect("the same among all", app.call("POST", ALL, {})[1]["flags"][0]["reason"], "UNKNOWN")
    here.kith("flag", "rm", "beta")
    wait("its removal", lambda: app.value("beta") is None, 20)
    headers = app.call("POST", ALL, {})[2]
    known = {"If-None-Match": headers["ETag"]}
    expect("the same", app.call("POST", ALL, {}, known)[0], 304)
    cluster.peers[0].kith("flag", "rm", "theme")
    wait("one is gone", lambda: app.call("POST", ALL, {}, known)[0] == 200, 20)
    expect("no token", app.call("POST", "/api/v1/flags/limit/reports", {"user": "u1"})[0], 403)


def a_roll_out_that_doubles_errors_returns(cluster):
    """5 % get the new value; after it is withdrawn nobody does, also when the daemon has started again."""
    here, there = cluster.peers
    app, dice, touched = Application(there), random.Random(1), set()
    users = ["u%d" % n for n in range(400)]
    here.kith("flag", "set", "checkout", "off")
    here.kith("flag", "rollout", "checkout", "on", "5%", "100%")
    wait("it has begun", lambda: any(app.value("checkout", user) for user in users), 20)

    def withdrawn():
        touched.update(app.serve("checkout", users, 0.5, dice))
        return here.ask("flag", "show", "checkout")["trial"]["state"] == "withdrawn"
    wait("it is withdrawn", withdrawn, 90)
    if not 0 < len(touched) <= 30:  # these 400 users are a sample of the twentieth
        raise Failed("%d of 400 users had it" % len(touched))
    wait("nobody has it", lambda: not any(app.value("checkout", user) for user in touched), 20)
    expect("told", [e["subject"] for e in here.ask("events") if e["what"] == "flag-withdrawn"], ["checkout"])
    there.kill()
    there.start()

    def back():
        try:
            return Application(there).value("checkout", min(touched)) is False
        except OSError:
            return False
    wait("it stays withdrawn", back, 30)


def an_experiment_tells_its_interval(cluster):
    """Scores that `kith flag report` reads are compared; the file of all flags changes nothing when it is applied."""
    here = cluster.peers[0]
    app = Application(here)
    here.kith("flag", "set", "button", "grey")
    here.kith("flag", "experiment", "button", "blue", "green")
    wait("it has begun", lambda: app.value("button", "u0") in ("blue", "green"), 20)
    lines = "".join("user=u%d score=%d\n" % (n, n % 3 + (10 if app.value("button", "u%d" % n) == "green" else 0)) for n in range(120))
    subprocess.run([cluster.program("kith"), "-a", here.socket, "flag", "report", "button", "--lines"], input=lines, text=True,
                   check=True, stdout=subprocess.DEVNULL)

    def outcome():
        arms = here.ask("flag", "show", "button")["trial"]["arms"]
        return sum(arm["scores"] for arm in arms) == 120 and arms[1]["outcome"]
    found = wait("the scores are counted", outcome, 20)
    if not 9 < found["low"] < 10 < found["high"] < 11:
        raise Failed("the interval is %s" % found)
    path = os.path.join(cluster.folder, "flags.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(here.kith("flag", "list", "--file"))
    expect("applied again", here.kith("flag", "apply", path), "0 of 3 flags changed\n")


def main():
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, rules_hold_on_the_other_host, ofrep_is_answered_as_its_document_says,
                         a_roll_out_that_doubles_errors_returns, an_experiment_tells_its_interval))


if __name__ == "__main__":
    sys.exit(main())
