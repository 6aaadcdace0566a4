#!/usr/bin/python3
"""The generator of request tables fails the build on an incomplete or ambiguous declaration."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

GENERATOR = pathlib.Path(__file__).resolve().parents[4] / "scripts" / "requestgen.py"
REQUEST = """
[[message]]
name = "get_uptime"
lane = "client"
fields = [{name="service", type="str"}, {name="all", type="bool"}]
sender = "read"
permission = "see service:{service}"
handler = "uptime_answer"

[[message.route]]
http = "GET /api/v1/uptime/{name}"
bind = {service="{name}", all="?all"}
reply = "one"
commands = ["uptime"]
operation = "uptime"
tag = "services"
summary = "Show the uptime."
response = "Done"
"""


def generate(request, routes=""):
    """The generator's result, and its files."""
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        (directory / "http").mkdir()
        (directory / "a.toml").write_text(request)
        (directory / "http/routes.toml").write_text(routes)
        result = subprocess.run([sys.executable, GENERATOR, "--out", directory / "out", directory],
                                capture_output=True, text=True, check=False)
        return result, {path.name: path.read_text() for path in directory.glob("out/*")}


class Generator(unittest.TestCase):
    def refused(self, problem, request, routes=""):
        result, files = generate(request, routes)
        self.assertEqual((result.returncode, files), (1, {}))
        self.assertIn(problem, result.stderr)

    def test_one_declaration_fills_every_table(self):
        result, files = generate(REQUEST)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("[WIRE_GET_UPTIME] = AUTHORITY_READ", files["senders.inc"])
        self.assertIn("OBJECT_KIND_SERVICE, .name_at = offsetof(struct get_uptime, service)", files["permissions.inc"])
        self.assertIn("uptime_answer(c, t, in);", files["dispatch.inc"])
        self.assertIn("void uptime_answer(", files["request_handlers.h"])
        self.assertIn('"/api/v1/uptime/:"', files["routes.inc"])
        self.assertIn("FIELD_FROM_FLAG, .offset = offsetof(struct get_uptime, all)", files["routes.inc"])

    def test_missing_keys(self):
        for key in ("sender", "permission", "handler", "reply", "summary", "response"):
            lines = [line for line in REQUEST.splitlines() if not line.startswith(key)]
            self.refused(f"{key} is missing", "\n".join(lines))

    def test_wrong_values(self):
        for old, new, problem in (('"read"', '"anyone"', "a.toml: message get_uptime: sender is one of"),
                                  ('"read"', '"answer"', "so it has no permission"),
                                  ("see service:{service}", "see service", "cannot parse the permission"),
                                  ("service:{service}", "service:{all}", "not a field of type str"),
                                  ('service="{name}", ', "", "bind does not use {name}"),
                                  ('all="?all"', 'every="?all"', "has no field every"),
                                  ('commands = ["uptime"]', "", "either commands or no_command"),
                                  ("tag =", "tags =", "unknown keys ['tags']")):
            self.refused(problem, REQUEST.replace(old, new))

    def test_a_route_with_its_own_handler_needs_a_permission(self):
        self.refused("route GET /a: permission is missing", REQUEST, '[[route]]\nhttp = "GET /a"\nhandler = "a"\n')

    def test_routes_must_not_overlap(self):
        route = '[[route]]\nhttp = "%s"\nhandler = "a"\npermission = "none"\n'
        for other in ("GET /api/{version}/uptime/web", "GET /api/{rest...}"):
            self.refused("it overlaps with", REQUEST, route % other)
        for other in ("PUT /api/{rest...}", "GET /api/{version}/uptime"):
            self.assertEqual(generate(REQUEST, route % other)[0].returncode, 0)


if __name__ == "__main__":
    unittest.main()
