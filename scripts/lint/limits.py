#!/usr/bin/python3
"""scripts/lint/limits.py [--write]: the table of docs/reference/limits.md has the values of the constants in src/ and proto/."""
import collections
import math
import os
import pathlib
import re
import sys
import tomllib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

PAGE = "docs/reference/limits.md"
TABLE = re.compile(r"(?:^\|.*\n)+", re.M)
DEFINE = re.compile(r"^#define (\w+)[ \t]+(?:\\\n)?([^/\n]+)", re.M)
# {NAME} is a macro of src/, or one that is generated from a bound in proto/. {NAME:size} is a number of bytes.
ROWS = [
    "voters | {VOTERS_MAX}. Further hosts join without a vote",
    "hosts in a context | {CONTEXTS_HOSTS_MAX}",
    "key rotations | {CLUSTER_KEYS_ROTATIONS_MAX_ITEMS}",
    "bridges of a cluster | {BRIDGES_MAX}, with names of {BRIDGE_NAME_MAX} characters",
    "a pass of a volume to a standby cluster | {FLOW_NARROW_WINDOW:size} for each round trip. An interrupted pass starts over",
    "instances of a service | {SERVICE_FILE_MAX_COUNT}",
    "dependencies of a service | {SERVICE_SPEC_NEEDS_MAX_ITEMS} `needs` and {SERVICE_SPEC_WANTS_MAX_ITEMS} `wants`",
    "labels of a service | {SERVICE_SPEC_META_MAX_ITEMS}",
    "mounts of a container | {CONTAINER_SPEC_MOUNTS_MAX_ITEMS}",
    "`env` in a service file | {SERVICE_SPEC_ENV_MAX_ITEMS} variables",
    "environment, arguments and secrets of a Compose service | {SEALED_BUNDLE_MAX:size} together",
    "`files` of a service | {SERVICE_SPEC_FILES_MAX_ITEMS}, of {FILE_KEYS_TEXT_MAX:size} each",
    "secrets | {SECRET_LIST_SECRETS_MAX_ITEMS} in a cluster and {SERVICE_SPEC_SECRETS_MAX_ITEMS} in a service,"
    " of {SEALED_VALUE_MAX:size} each",
    "ingress names of a service | {INGRESS_NAMES_MAX}",
    "records of the name of `kith ingress dns` | {DNS_PLAN_RECORDS_MAX}. Further hosts get none",
    "expiring tokens in `kith status` and in alerts | the {EXPIRING_TOKENS_MAX} that expire first. The status counts the others",
    "certificate orders in three hours | {ORDER_CLUSTER_MAX}",
    "certificates for new names in a week, without `run` on `cluster` | {ORDER_TEAM_MAX} for a set of roles, {ORDER_NON_ADMIN_MAX} in all",
    "a Dockerfile or `.dockerignore`, unless BuildKit builds | {DOCKERFILE_MAX_BYTES:size}",
    "entries of a directory in `kith backups files` | {BACKUP_FILE_LIST_FILES_MAX_ITEMS}",
    "layers of an image | {IMAGES_LAYERS_MAX}",
    "tags of pushed images | {PUSHED_TAGS_MAX} for each owner",
    "volumes | {VOLUMES_MAX}, of which {COPIES_VOLUMES_MAX} with standby copies",
    "volumes that are copied together | {COPY_SNAPSHOT_VOLUMES_MAX_ITEMS}",
    "an imported archive | {BLOBS_SIZE_MAX:size}",
    "volumes in one backup | {BACKUP_VOLUMES_MAX}",
    "a mounted local file or directory | {UPLOAD_CONTENT_MAX:size}",
    "snapshots of a group of volumes | {SNAPSHOTS_MAX} automatic ones, and {SNAPSHOTS_PINNED_MAX} others",
    "feature flags | {FLAG_REQUESTS_FLAGS_MAX}, of {FLAG_BYTES_MAX:size} each, with values of {FLAG_VALUE_TEXT_MAX:size}",
    "rules of a feature flag | {FLAG_SPEC_RULES_MAX_ITEMS}, each with {FLAG_RULE_USERS_MAX_ITEMS} users,"
    " {FLAG_RULE_SERVICES_MAX_ITEMS} services and {FLAG_RULE_HOSTS_MAX_ITEMS} hosts",
    "open batches | {BATCHES_MAX}, each with {SUBMIT_BATCH_STEPS_MAX_ITEMS} commands and {BATCH_BYTES_MAX:size}",
    "alerting | {ALERT_RULES_RULES_MAX_ITEMS} rules, {RECEIVERS_MAX} receivers and {ALERTS_MAX} alerts",
    "a webhook | {ALERT_RECEIVER_HEADERS_MAX_ITEMS} headers, and a template of {ALERT_RECEIVER_BODY_MAX:size}",
    "metrics with anomaly detection | {ANOMALY_WATCH_MAX} on a host",
    "a service file, or another YAML file of Kith | {YAML_MAX_BYTES:size}, {YAML_MAX_NODES} values, {YAML_MAX_ITEMS} items in a list"
    " or map, and {YAML_MAX_DEPTH} levels",
    "services | {SERVICE_FILE_MAX_SERVICES} in a service file, and {COMPOSE_MAX_SERVICES} in a Compose project",
    "a Compose file | {COMPOSE_FILE_MAX_BYTES:size} and {COMPOSE_MAX_DEPTH} levels",
    "a Compose project after expansion | {COMPOSE_MAX_NODES} values and {COMPOSE_MAX_TEXT_BYTES:size}",
    "a JSON body | {JSON_EXACT_DEPTH_MAX} levels",
]

Constants = dict[str, set[str]]  # the definitions of each name


def read_constants(root: str) -> Constants:
    found: Constants = collections.defaultdict(set)
    for path in layers.files(root, ["src"], (".c", ".h")):
        for name, value in DEFINE.findall(layers.read(root, path)):
            found[name].add(value.strip())
    for file in pathlib.Path(root, "proto").glob("*.toml"):
        declared = tomllib.loads(file.read_text(encoding="utf-8"))
        for struct in declared.get("struct", []) + declared.get("message", []):
            for field in struct.get("fields", []):
                for bound in field.keys() & {"max", "max_items"}:
                    prefix = "_".join(item.get("c_name", item["name"]) for item in (struct, field))
                    found[f"{prefix}_{bound}".upper()].add(str(field[bound]))
    return found


def evaluate(name: str, constants: Constants) -> int:
    """A definition is a number or a name, or a sum, product or shift of two. ValueError: it is missing, ambiguous or more complex."""
    if name[0].isdigit():
        return int(name.rstrip("u"))
    if len(constants.get(name, ())) != 1:
        raise ValueError(f"{name} does not have exactly one definition")
    words = re.sub(r"U?INT64_C|[()]", "", min(constants[name])).split()
    values = [evaluate(word, constants) for word in words[::2]]
    match words[1::2]:
        case [] | ["+"]:
            return sum(values)
        case ["*"]:
            return math.prod(values)
        case ["<<"]:
            return values[0] << values[1]
    raise ValueError(f"the definition of {name} is too complex")


def format_size(value: int) -> str:
    power = max(power for power in range(5) if value % 1024**power == 0)
    return f"{value // 1024**power:,} {('bytes', 'KiB', 'MiB', 'GiB', 'TiB')[power]}"


def rewrite(page: str, constants: Constants) -> str:
    def format_value(found: re.Match[str]) -> str:
        value = evaluate(found[1], constants)
        return format_size(value) if found[2] else f"{value:,}"

    table = "".join(f"| {row} |\n" for row in ("item | limit", "--- | ---", *ROWS))
    return TABLE.sub(re.sub(r"\{(\w+)(:size)?\}", format_value, table), page)


def check(page: str, constants: Constants) -> list[str]:
    try:
        return [] if rewrite(page, constants) == page else [f"{PAGE}: the table is not current"]
    except ValueError as error:
        return [f"scripts/lint/limits.py: {error}. If it was renamed, correct ROWS"]


def main() -> None:
    page, constants = pathlib.Path(layers.ROOT, PAGE), read_constants(layers.ROOT)
    if sys.argv[1:] == ["--write"]:
        page.write_text(rewrite(page.read_text(encoding="utf-8"), constants), encoding="utf-8")
    layers.finish(check(page.read_text(encoding="utf-8"), constants), "Run scripts/lint/limits.py --write")


if __name__ == "__main__":
    main()
