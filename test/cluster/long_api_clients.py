#!/usr/bin/python3
"""docs/openapi.yaml passes Redocly's validator, and the examples of docs/guides/integrate/api-clients.md work on a cluster."""
import json
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
import manual  # noqa: E402
from cluster import ROOT, Cluster, Failed, expect, finish, on, story  # noqa: E402
from fetch import from_npm  # noqa: E402
from web import url  # noqa: E402

EXAMPLES = "deploy/examples/api"
DOCUMENT = "docs/openapi.yaml"
GUIDE = "docs/guides/integrate/api-clients.md"
# Compiled with the example. The compiler fails if one of the marked lines is accepted.
MISTAKES = """import createClient from "openapi-fetch";
import type {paths} from "./kith.js";
const kith = createClient<paths>();
const params = {path: {service: "web"}};
// @ts-expect-error
await kith.GET("/servcies");
// @ts-expect-error
await kith.POST("/services/{service}/scale", {params, body: {count: "two"}});
const [endpoint] = (await kith.GET("/services/{service}/endpoints", {params})).data ?? [];
// @ts-expect-error
endpoint.adress;
endpoint.checks?.[0].ttl_ms;
"""


def node_modules():
    with open(os.path.join(ROOT, EXAMPLES, "package.json"), encoding="utf-8") as file:
        package = json.load(file)
    wanted = {**package["dependencies"], **package["devDependencies"], "@redocly/cli": "2"}
    return os.path.join(from_npm("npm-api", *map("@".join, wanted.items())), "node_modules")


def shell(cluster, script, check=True):
    """Runs in a copy of the examples and the document, with `kith` on the path."""
    env = {**os.environ, "PATH": cluster.build + os.pathsep + os.environ["PATH"], "KITH_ADDR": cluster.peers[0].socket,
           "KITH_DIR": cluster.operator, "KITH_URL": url(cluster.peers[1], ""), "npm_config_offline": "true",
           "REDOCLY_TELEMETRY": "off", "REDOCLY_SUPPRESS_UPDATE_NOTICE": "true"}
    done = subprocess.run(["sh", "-ec", script], cwd=cluster.checkout, env=env, capture_output=True, text=True, timeout=240, check=False)
    if check and done.returncode:
        raise Failed("%s\n%s" % (script, (done.stdout + done.stderr)[-3000:]))
    return done


def the_document_is_valid(cluster):
    """Redocly's strictest rule set accepts the document."""
    # Errors are described once, as `default`. The schemas of streamed events are referred to only by an extension.
    shell(cluster, "%s/node_modules/.bin/redocly lint --extends recommended-strict --skip-rule operation-4xx-response "
          "--skip-rule no-unused-components --format stylish %s" % (EXAMPLES, DOCUMENT))


def the_guide_works(cluster):
    """The guide's commands generate and compile a client, and both examples print the endpoints of their services."""
    commands = [command.text for command in manual.commands((manual.ROOT / GUIDE).read_text())]
    commands.remove("npm install")  # the packages are cached
    commands.remove("export KITH_URL=http://127.0.0.1:5486")
    commands.insert(1, 'until curl -fso /dev/null -H "Authorization: Bearer $KITH_TOKEN" $KITH_URL/api/v1/whoami; do sleep 0.1; done')
    printed = shell(cluster, "\n".join(commands)).stdout
    for service in ("hello-ts", "hello-py"):
        instances = cluster.peers[1].ask("instances", service)
        expect("instances of " + service, [i["state"] for i in instances], ["running"] * 2)
        for i in instances:
            if "%s %s:%d\n" % (i["node_name"], i["addr"], i["ports"]["http"]) not in printed:
                raise Failed("an endpoint of %s is missing in: %s" % (service, printed))


def the_examples_report_errors(cluster):
    """With an invalid token, both examples fail and print the error's code."""
    for program in ("node %s/deploy.ts", "%s/deploy.py"):
        done = shell(cluster, "KITH_TOKEN=wrong " + program % EXAMPLES, check=False)
        expect(program % EXAMPLES, (done.returncode, "not_allowed: " in done.stderr), (1, True))


def main():
    modules = node_modules()
    with Cluster(2) as cluster:
        cluster.checkout = os.path.join(cluster.folder, "checkout")
        examples = shutil.copytree(os.path.join(ROOT, EXAMPLES), os.path.join(cluster.checkout, EXAMPLES),
                                   ignore=shutil.ignore_patterns("node_modules"))
        os.symlink(modules, os.path.join(examples, "node_modules"))
        os.mkdir(os.path.join(cluster.checkout, "docs"))
        shutil.copy(os.path.join(ROOT, DOCUMENT), os.path.join(cluster.checkout, DOCUMENT))
        with open(os.path.join(examples, "mistakes.ts"), "w", encoding="utf-8") as file:
            file.write(MISTAKES)
        cluster.start().wait_alive(60)
        return story(*on(cluster, the_document_is_valid, the_guide_works, the_examples_report_errors))


if __name__ == "__main__":
    finish(main)
