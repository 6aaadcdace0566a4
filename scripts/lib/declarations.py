"""Reads and checks the declarations of requests and HTTP routes in proto/. CONTRIBUTING.md describes their keys."""
import dataclasses
import pathlib
import re
import tomllib
from typing import Any

ROUTES_FILE = "http/routes.toml"
API_PREFIX = "/api/v1"

# The values of `enum authority_verb`. Users send the first group, so its messages need a permission.
USER_SENDERS = ("read", "logs", "apply", "change", "register", "keys", "backup", "member", "forget", "publish", "subscribe")
OTHER_SENDERS = ("hello", "gossip", "forward", "answer")
SERVED_BY = ("access", "gossip", "peer")
EFFECTS = ("reads", "secrets", "changes", "open")
REPLIES = ("list", "one", "accepted")
BOUND_FIELDS_MAX = 4  # as in src/api/v1/native_routes.c

PLAIN_KEYS = {"reply", "bind", "read_body"}
DOCUMENT_KEYS = {"commands", "no_command", "operation", "tag", "summary", "description", "parameters", "body", "response"}
ROUTE_KEYS = {"http", "effect", "handler", "permission"} | PLAIN_KEYS | DOCUMENT_KEYS

Table = dict[str, Any]


class DeclarationError(Exception):
    """A mistake in a declaration. The text names the file and the item."""


def require(condition: object, where: str, problem: str) -> None:
    if not condition:
        raise DeclarationError(f"{where}: {problem}")


def choice(where: str, table: Table, key: str, values: tuple[str, ...], default: str | None = None) -> str:
    value = table.get(key, default)
    require(value is not None, where, f"{key} is missing")
    require(value in values, where, f"{key} is one of {', '.join(values)}, not {value!r}")
    return value


@dataclasses.dataclass
class Permission:
    scope: str  # none, all, host, named or function
    right: str = ""
    kind: str = ""
    name: str = ""  # of the field or path parameter that names the object, or of the function


def parse_permission(where: str, text: str) -> Permission:
    if text == "none":
        return Permission("none")
    if function := re.fullmatch(r"(\w+)\(\)", text):
        return Permission("function", name=function[1])
    rule = re.fullmatch(r"(see|read|write|run|grant) (?:\*|(cluster|access)|([a-z]+):(?:\*|(HOST)|\{(\w+)\}))", text)
    if not rule:
        raise DeclarationError(f"{where}: cannot parse the permission {text!r}")
    right, singleton, kind, host, name = rule.groups()
    return Permission("host" if host else "named" if name else "all", right, singleton or kind or "any", name or "")


@dataclasses.dataclass
class Handler:
    function: str
    arguments: list[str] | None  # None: the standard ones, and the generated header declares the function


def parse_handler(where: str, text: str) -> Handler:
    call = re.fullmatch(r"(\w+)(?:\(([\w.]+(?:, [\w.]+)*)\))?", text)
    if not call:
        raise DeclarationError(f"{where}: cannot parse the handler {text!r}")
    return Handler(call[1], call[2].split(", ") if call[2] else None)


class Message:
    def __init__(self, file: str, table: Table) -> None:
        self.file = file
        self.name: str = table["name"]
        self.c_name: str = table.get("c_name", self.name)
        self.c_fields = {field["name"]: field.get("c_name", field["name"]) for field in table.get("fields", [])}
        self.where = where = f"{file}.toml: message {self.name}"
        # Optional fields are pointers, which a declaration cannot fill in.
        self.field_types = {field["name"]: field["type"] for field in table.get("fields", []) if not field.get("optional")}
        # Only hosts use the other lanes, so the default cannot open a message to users.
        self.sender = choice(where, table, "sender", USER_SENDERS + OTHER_SENDERS,
                             None if table["lane"] == "client" else "gossip")
        self.permission = parse_permission(where, table["permission"]) if "permission" in table else None
        self.handler = parse_handler(where, table["handler"]) if "handler" in table else None
        self.forwardable = bool(table.get("forwardable"))
        self.ignore_forgotten = bool(table.get("ignore_forgotten"))
        self.check(table)

    def check(self, table: Table) -> None:
        is_request = self.sender in USER_SENDERS
        require(self.permission or not is_request, self.where, "permission is missing")
        require(is_request or not self.permission, self.where, f"users cannot send {self.sender}, so it has no permission")
        require(self.handler or "served_by" in table or not is_request, self.where, "handler is missing")
        require(self.handler or not (self.forwardable or self.ignore_forgotten), self.where,
                "forwardable and ignore_forgotten need a handler")
        if "served_by" in table:
            choice(self.where, table, "served_by", SERVED_BY)
            require(not self.handler, self.where, "it has both handler and served_by")
        if self.permission and self.permission.scope == "named":
            require(self.field_types.get(self.permission.name) == "str", self.where,
                    f"the permission names {self.permission.name}, which is not a field of type str")


class Route:
    def __init__(self, file: str, table: Table, message: Message | None) -> None:
        self.where = where = f"{file}: route {table.get('http', '?')}"
        require(not table.keys() - ROUTE_KEYS, where, f"unknown keys {sorted(table.keys() - ROUTE_KEYS)}")
        http = re.fullmatch(r"(GET|PUT|POST|DELETE) ((?:/[\w-]+|/\{\w+\})+(?:/\{\w+\.\.\.\})?)", table.get("http", ""))
        if not http:
            raise DeclarationError(f"{where}: http is a method and a path, such as GET /api/v1/jobs/{{service}}")
        self.table = table
        self.message = message
        self.method: str = http[1]
        self.path = http[2].replace("...}", "}")
        self.pattern = re.sub(r"\{\w+\}", ":", re.sub(r"\{\w+\.\.\.\}", "*", http[2]))  # as in src/api/http/route.h
        self.path_parameters = re.findall(r"\{(\w+)\}", self.path)
        self.effect = choice(where, table, "effect", EFFECTS, "reads" if self.method == "GET" else "changes")
        self.handler: str | None = table.get("handler")
        self.permission = parse_permission(where, table.get("permission", "none"))
        self.commands: list[str] = table.get("commands", [])
        self.is_documented = self.path.startswith(API_PREFIX + "/")
        self.check_permission()
        self.check_handler()
        if self.is_documented:
            for key in ("operation", "tag", "summary", "response"):
                require(key in table, where, f"{key} is missing")
            require(bool(self.commands) != ("no_command" in table), where, "it needs either commands or no_command")

    def check_permission(self) -> None:
        # Without a handler of its own, a route can only send its request, and that has a permission.
        require("permission" in self.table or not self.handler or self.effect == "open", self.where, "permission is missing")
        require("permission" not in self.table or self.effect != "open", self.where, "an open route has no permission")
        require(self.permission.scope != "function", self.where, "the permission of a route cannot be a function")
        require(self.permission.scope != "named" or [self.permission.name] == self.path_parameters[:1], self.where,
                "the permission may name only the first parameter of the path")

    def check_handler(self) -> None:
        if self.handler:
            require(not self.table.keys() & PLAIN_KEYS, self.where, "reply, bind and read_body are for routes without handler")
            return
        if not self.message:
            raise DeclarationError(f"{self.where}: handler is missing")
        require(self.effect != "open", self.where, "an open route needs a handler")
        choice(self.where, self.table, "reply", REPLIES)
        body = self.table.get("read_body", False)
        require(isinstance(body, bool) or self.message.field_types.get(body, "").startswith("struct:"), self.where,
                "read_body is true, or the name of a struct field")
        bound = self.table.get("bind", {})
        require(len(bound) <= BOUND_FIELDS_MAX, self.where, f"bind has more than {BOUND_FIELDS_MAX} fields")
        for field, source in bound.items():
            is_query = re.fullmatch(r"\?\w+", source)
            require(is_query or source in (f"{{{name}}}" for name in self.path_parameters), self.where,
                    f"{source} is neither ?NAME nor a parameter of the path")
            require(self.message.field_types.get(field) in (("str", "bool") if is_query else ("str",)), self.where,
                    f"{self.message.name} has no field {field} that can take {source}")
        for name in self.path_parameters:
            require(f"{{{name}}}" in bound.values(), self.where, f"bind does not use {{{name}}}")

    def overlaps(self, other: "Route") -> bool:
        """Whether one request could match both."""
        mine, theirs = self.pattern.split("/"), other.pattern.split("/")
        if self.method != other.method:
            return False
        for a, b in zip(mine, theirs):
            if "*" in (a, b):
                return True
            if a != b and ":" not in (a, b):
                return False
        return len(mine) == len(theirs) or ["*"] in (mine[len(theirs):], theirs[len(mine):])


def load(path: pathlib.Path) -> Table:
    try:
        return tomllib.loads(path.read_text(encoding="utf-8"))
    except (OSError, ValueError) as error:
        raise DeclarationError(f"{path.name}: {error}") from error


class Declarations:
    """All of a proto directory."""

    def __init__(self, directory: str | pathlib.Path) -> None:
        http = load(pathlib.Path(directory, ROUTES_FILE))
        self.path_parameters: dict[str, str] = http.get("path_parameters", {})
        self.parameter_groups: dict[str, list[str]] = http.get("parameter_groups", {})
        self.commands_without_route: dict[str, str] = http.get("commands_without_route", {})
        self.messages: list[Message] = []
        # These come first because the server searches in order, and they include the frequent lookups.
        self.routes = [Route(ROUTES_FILE, table, None) for table in http.get("route", [])]
        for path in sorted(pathlib.Path(directory).glob("*.toml")):
            for table in load(path).get("message", []):
                self.messages.append(Message(path.stem, table))
                self.routes += [Route(path.name, route, self.messages[-1]) for route in table.get("route", [])]
        for index, route in enumerate(self.routes):
            for earlier in self.routes[:index]:
                require(not route.overlaps(earlier), route.where, f"it overlaps with {earlier.where}")
