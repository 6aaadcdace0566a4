"""Turns the declarations of routes (declarations.py) into the `paths` of an OpenAPI document."""
from typing import Any

from declarations import API_PREFIX, Declarations, Route, Table, require

JSON_TYPES = ("string", "integer", "number", "boolean", "object")
MEDIA_TYPES = {"json": "application/json", "yaml": "application/yaml"}
STATUS_TEXTS = {200: "Success.", 202: "Accepted. The change is on disk, and takes effect asynchronously."}
CACHE_HEADERS = {"index": ["X-Kith-Index"], "etag": ["X-Kith-Index", "ETag", "X-Kith-Age-Ms"]}
PARAMETER_KEYS = {"name", "type", "doc", "in", "required", "explode", "allowEmptyValue"}


def reference(section: str, name: str) -> Table:
    return {"$ref": f"#/components/{section}/{name}"}


def schema(value: Any) -> Any:
    """A JSON Schema, in which a string stands for a JSON type, for a schema of the components, or for list:TYPE."""
    if isinstance(value, list):
        return [schema(item) for item in value]
    if isinstance(value, str):
        if value.startswith("list:"):
            return {"type": "array", "items": schema(value.removeprefix("list:"))}
        return {"type": value} if value in JSON_TYPES else reference("schemas", value)
    if not isinstance(value, dict):
        return value
    result = {}
    for key, inner in value.items():
        if key == "properties":
            result[key] = {name: schema(field) for name, field in inner.items()}
        else:
            result[key] = schema(inner) if key in ("items", "anyOf", "oneOf", "allOf") else inner
    return result


def content(route: Route, table: Table, other_keys: set[str]) -> Table:
    media = {MEDIA_TYPES.get(key, key): {"schema": schema(value)} for key, value in table.items() if key not in other_keys}
    require(media and all("/" in key for key in media), route.where, f"expected media types, not {list(media)}")
    return media


def parameter(route: Route, table: Table, place: str) -> Table:
    require(not table.keys() - PARAMETER_KEYS, route.where, f"unknown keys {sorted(table.keys() - PARAMETER_KEYS)}")
    result = {"name": table["name"], "in": place} | ({"description": table["doc"]} if table.get("doc") else {})
    result["schema"] = schema(table.get("type", "string"))
    return result | {key: value for key, value in table.items() if key not in ("type", "doc")}


def path_parameters(declared: Declarations, routes: list[Route]) -> list[Table]:
    """All methods of a path share them, so any of its routes may describe them."""
    tables = {name: {"name": name, "doc": declared.path_parameters.get(name)} for name in routes[0].path_parameters}
    for route in routes:
        tables |= {p["name"]: p for p in route.table.get("parameters", []) if isinstance(p, dict) and p["name"] in tables}
    return [parameter(routes[0], table | {"required": True}, "path") for table in tables.values()]


def other_parameters(declared: Declarations, route: Route) -> list[Table]:
    result = []
    for entry in route.table.get("parameters", []):
        if isinstance(entry, str):
            result += [reference("parameters", name) for name in declared.parameter_groups.get(entry, [entry])]
        elif entry["name"] not in route.path_parameters:
            result.append(parameter(route, entry, "query"))
    return result


def request_body(route: Route, table: Table) -> Table:
    result = {"required": table["required"]} if "required" in table else {}
    result |= {"description": table["doc"]} if "doc" in table else {}
    return result | {"content": content(route, table, {"required", "doc"})}


def responses(route: Route) -> Table:
    declared = route.table["response"]
    result: Table = {}
    for entry in declared if isinstance(declared, list) else [declared]:
        table = {"json": entry} if isinstance(entry, str) else entry
        status = table.get("status", 202 if route.table.get("reply") == "accepted" else 200)
        response = result[str(status)] = {"description": table.get("doc") or STATUS_TEXTS[status],
                                          "content": content(route, table, {"status", "doc", "cache", "event_data"})}
        if "event_data" in table:
            response["content"]["text/event-stream"]["x-event-data"] = schema(table["event_data"])
        if "cache" in table:
            response["headers"] = {name: reference("headers", name) for name in CACHE_HEADERS[table["cache"]]}
        if table.get("cache") == "etag":
            result["304"] = {"description": "Not modified."}
    return result | {"default": reference("responses", "Error")}


def operation(declared: Declarations, route: Route) -> Table:
    table = route.table
    result = {"operationId": table["operation"], "tags": [table["tag"]], "summary": table["summary"]}
    if "description" in table:
        result["description"] = table["description"]
    if parameters := other_parameters(declared, route):
        result["parameters"] = parameters
    if "body" in table:
        result["requestBody"] = request_body(route, table["body"])
    result["responses"] = responses(route)
    if route.effect in ("secrets", "changes"):
        result["security"] = [{"token": []}, {"consul": []}]
    return result


def paths(declared: Declarations) -> Table:
    by_path: dict[str, list[Route]] = {}
    for route in sorted(declared.routes, key=lambda r: (r.path, ("GET", "PUT", "POST", "DELETE").index(r.method))):
        if route.is_documented:
            by_path.setdefault(route.path.removeprefix(API_PREFIX), []).append(route)
    result = {}
    for path, routes in by_path.items():
        item: Table = {"parameters": path_parameters(declared, routes)} if routes[0].path_parameters else {}
        result[path] = item | {route.method.lower(): operation(declared, route) for route in routes}
    return result
