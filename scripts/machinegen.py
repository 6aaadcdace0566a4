#!/usr/bin/python3
"""Generates the events and effects of the state machine from proto/machine. CONTRIBUTING.md describes the keys.

Each NAME.toml becomes machine_NAME.h with the C types, and machine_NAME.c with the tables (src/core/wire/value.h) by which
they are copied, printed and hashed. These values never leave the process, so their fields have no bounds.
"""

import argparse
import dataclasses
import pathlib
import sys
import textwrap
import tomllib
from typing import Any

Raw = dict[str, Any]

# The C type and the enum wire_type of each scalar.
SCALARS = {
    "bool": ("bool", "BOOL"),
    "u8": ("uint8_t", "U8"),
    "u16": ("uint16_t", "U16"),
    "u32": ("uint32_t", "U32"),
    "u64": ("uint64_t", "U64"),
    "i64": ("int64_t", "I64"),
    "int": ("int", "U32"),  # never negative
    "time": ("kith_time", "I64"),
    "ulid": ("struct ulid", "ULID"),
    "key32": ("struct key32", "KEY32"),
    "str": ("struct bytes", "STR"),
    "bytes": ("struct bytes", "BYTES"),
}
FIELD_KEYS = {"id", "name", "type", "doc", "label", "secret", "optional", "traced", "length", "long"}
KIND_KEYS = {"name", "doc", "label", "member", "fields", "inline", "struct", "same_as"}
INDENT = "    "


class Bad(Exception):
    """A mistake in a declaration."""


def check_keys(where: str, raw: Raw, known: set[str], needed: set[str]) -> None:
    for key in sorted(raw.keys() - known):
        raise Bad(f"{where}: unknown key {key!r}")
    for key in sorted(needed - raw.keys()):
        raise Bad(f"{where}: {key} is missing")


def comment(text: str, indent: str = "") -> str:
    lines = textwrap.wrap(" ".join(text.split()), 104)
    if len(lines) <= 1:
        return "".join(f"{indent}/* {line} */\n" for line in lines)
    return f"{indent}/*\n" + "".join(f"{indent} * {line}\n" for line in lines) + f"{indent} */\n"


class Field:
    def __init__(self, owner: str, raw: Raw) -> None:
        self.where = f"{owner}.{raw.get('name', '?')}"
        self.traced: bool = raw.get("traced", True)
        check_keys(self.where, raw, FIELD_KEYS, {"name", "type", "id"} if self.traced else {"name", "type"})
        if self.traced and ("length" in raw or "long" in raw):
            raise Bad(f"{self.where}: a table cannot describe `length` or `long`, so it needs traced=false")
        self.raw = raw
        self.name: str = raw["name"]
        self.list: bool = raw["type"].startswith("list:")
        self.type, _, self.ref = raw["type"].removeprefix("list:").partition(":")
        if self.type in ("enum", "struct") and self.ref:
            self.c_type, self.wire_type = f"{self.type} {self.ref}", self.type.upper()
        elif self.type in SCALARS and not self.ref:
            self.c_type, self.wire_type = SCALARS[self.type]
        else:
            raise Bad(f"{self.where}: unknown type {raw['type']!r}")

    def declaration(self, indent: str) -> str:
        out = comment(self.raw.get("doc", ""), indent)
        if self.list:
            count = "size_t" if self.raw.get("long") else "uint32_t"
            return f"{out}{indent}const {self.c_type} *{self.name};\n{indent}{count} {self.name}_n;\n"
        if self.raw.get("optional"):
            return f"{out}{indent}const {self.c_type} *{self.name}; /* NULL when absent */\n"
        length = f"[{self.raw['length']}]" if "length" in self.raw else ""
        return f"{out}{indent}{self.c_type} {self.name}{length};\n"

    def table_row(self, owner: str) -> str:
        label = self.raw.get("label", self.name)
        parts = [f'.name = "{label}"', f'.path = "{owner}.{label}"', f".id = {self.raw['id']}",
                 f".type = WIRE_T_{self.wire_type}", f".offset = offsetof(struct {owner}, {self.name})",
                 ".max = UINT32_MAX", ".max_items = UINT32_MAX", ".max_value = UINT64_MAX"]
        if self.list:
            parts += [".list = true", f".offset_n = offsetof(struct {owner}, {self.name}_n)",
                      f".item_size = sizeof({self.c_type})"]
        parts += [f".{key} = true" for key in ("optional", "secret") if self.raw.get(key)]
        if self.ref:
            parts += [f".sub = &{self.ref}_struct" if self.type == "struct" else f".names = &{self.ref}_enum"]
        return INDENT + "{" + ",\n     ".join(parts) + "},\n"


class Struct:
    def __init__(self, name: str, doc: str, fields: list[Raw]) -> None:
        self.name, self.doc = name, doc
        self.fields = [Field(name, raw) for raw in fields]
        self.traced = [field for field in self.fields if field.traced]
        ids = [field.raw["id"] for field in self.traced]
        if not ids or len(set(ids)) < len(ids) or not all(1 <= number <= 255 for number in ids):
            raise Bad(f"{name}: it needs fields with distinct ids from 1 to 255")

    def members(self, indent: str) -> str:
        return "".join(field.declaration(indent) for field in self.fields)

    def declaration(self) -> str:
        return f"{comment(self.doc)}struct {self.name} {{\n{self.members(INDENT)}}};\n"

    def table(self, linkage: str = "") -> str:
        name = self.name
        rows = "".join(field.table_row(name) for field in self.traced)
        return (f"static const struct wire_field {name}_fields[] = {{\n{rows}}};\n"
                f"{linkage}const struct wire_struct {name}_struct = {{\n"
                f'    .name = "{name}",\n    .size = sizeof(struct {name}),\n'
                f"    .fields = {name}_fields,\n    .fields_n = {len(self.traced)},\n}};\n\n")


class Enum:
    def __init__(self, raw: Raw) -> None:
        check_keys(f"enum {raw.get('name', '?')}", raw, {"name", "doc", "values"}, {"name", "values"})
        self.name: str = raw["name"]
        self.doc: str = raw.get("doc", "")
        self.values: list[Raw] = raw["values"]
        for value in self.values:
            check_keys(f"enum {self.name}", value, {"name", "doc", "constant"}, {"name"})

    def constant(self, value: Raw) -> str:
        return str(value.get("constant", f"{self.name}_{value['name']}".upper()))

    def declaration(self) -> str:
        values = "".join(f"{comment(v.get('doc', ''), INDENT)}{INDENT}{self.constant(v)},\n" for v in self.values)
        return f"{comment(self.doc)}enum {self.name} {{\n{values}}};\n"

    def table(self) -> str:
        name = self.name
        rows = "".join(f'    {{{self.constant(v)}, "{v["name"].replace("_", "-")}"}},\n' for v in self.values)
        return (f"static const struct wire_enum_value {name}_values[] = {{\n{rows}}};\n"
                f'const struct wire_enum {name}_enum = {{"{name}", {name}_values, {len(self.values)}}};\n\n')


@dataclasses.dataclass
class Kind:
    """One alternative of the tagged union."""

    name: str
    doc: str
    label: str  # in traces
    payload: str = ""  # the name of the struct whose table describes it
    member: str = ""  # its C declaration in the union


class File:
    """One file of proto/machine."""

    def __init__(self, path: pathlib.Path) -> None:
        raw = tomllib.loads(path.read_text(encoding="utf-8"))
        check_keys(path.name, raw, {"doc", "union", "enum", "struct", "kind"}, {"doc"})
        self.source, self.name, self.doc = path.name, f"machine_{path.stem}", raw["doc"]
        self.enums = [Enum(item) for item in raw.get("enum", [])]
        self.structs: list[Struct] = []
        self.inline: list[Struct] = []  # the layouts of inline kinds, which only their tables need
        self.kinds: dict[str, Kind] = {}
        self.union: Raw = raw.get("union", {})
        for item in raw.get("struct", []):
            check_keys(f"struct {item.get('name', '?')}", item, {"name", "doc", "fields"}, {"name", "fields"})
            self.structs.append(Struct(item["name"], item.get("doc", ""), item["fields"]))
        if self.union or "kind" in raw:
            check_keys(f"{path.name}: union", self.union, {"name", "fields", "copied"}, {"name", "fields"})
        for item in raw.get("kind", []):
            self.add_kind(item)
        for field in self.fields():
            if self.union.get("copied") and not field.traced:
                raise Bad(f"{field.where}: a field that is not traced would not be copied either")

    def add_kind(self, raw: Raw) -> None:
        name = f"{self.union['name']}_{raw.get('name', '?')}"
        check_keys(name, raw, KIND_KEYS, {"name", "doc"})
        if raw["name"] in self.kinds:
            raise Bad(f"{name}: it is declared twice")
        if len(raw.keys() & {"fields", "struct", "same_as"}) > 1:
            raise Bad(f"{name}: fields, struct and same_as exclude each other")
        kind = Kind(name.upper(), raw["doc"], raw.get("label", raw["name"].replace("_", "-")))
        if "same_as" in raw:
            if raw["same_as"] not in self.kinds:
                raise Bad(f"{name}: same_as must name an earlier kind")
            kind.payload = self.kinds[raw["same_as"]].payload
        elif raw.get("inline"):
            self.inline.append(Struct(name, "", raw.get("fields", [])))
            kind.payload = name
            kind.member = f"{INDENT * 2}struct {{ /* {kind.name} */\n{self.inline[-1].members(INDENT * 3)}{INDENT * 2}}};\n"
        elif "fields" in raw or "struct" in raw:
            if "fields" in raw:
                self.structs.append(Struct(name, raw["doc"], raw["fields"]))
            kind.payload = raw.get("struct", name)
            kind.member = f"{INDENT * 2}struct {kind.payload} {raw.get('member', raw['name'])};\n"
        self.kinds[raw["name"]] = kind

    def fields(self) -> list[Field]:
        return [field for struct in self.structs + self.inline for field in struct.fields]

    def includes(self, homes: dict[str, str]) -> list[str]:
        """The generated headers that declare the types that it refers to."""
        used = {field.ref: field.where for field in self.fields() if field.ref}
        own = {struct.name for struct in self.inline}
        used |= {kind.payload: kind.name for kind in self.kinds.values() if kind.payload and kind.payload not in own}
        for name, where in used.items():
            if name not in homes:
                raise Bad(f"{where}: unknown type {name}")
        return sorted({homes[name] for name in used} - {self.name})

    def banner(self) -> str:
        return f"/* Generated by scripts/machinegen.py from proto/machine/{self.source}. Do not edit. */\n"

    def union_declaration(self) -> str:
        name = self.union["name"]
        kinds = "".join(f"{comment(kind.doc, INDENT)}{INDENT}{kind.name},\n" for kind in self.kinds.values())
        common = "".join(Field(name, {**raw, "traced": False}).declaration(INDENT) for raw in self.union["fields"])
        members = "".join(kind.member for kind in self.kinds.values())
        return (f"enum {name}_kind {{\n{kinds}}};\n\n"
                f"struct {name} {{\n    enum {name}_kind kind;\n{common}    union {{\n{members}    }};\n}};\n\n"
                f"struct {name}_kind_info {{\n    const char *name; /* in traces */\n"
                f"    const struct wire_struct *table; /* of what is at the start of the union */\n}};\n"
                f"extern const struct {name}_kind_info {name}_kinds[{len(self.kinds)}];\n\n")

    def header(self, homes: dict[str, str]) -> str:
        guard = f"KITH_WIRE_GEN_{self.name.upper()}_H"
        out = f'{self.banner()}#ifndef {guard}\n#define {guard}\n{comment(self.doc)}#include "lib/base/time.h"\n'
        out += "".join(f'#include "core/wire/gen/{other}.h"\n' for other in self.includes(homes))
        out += '#include "core/wire/value.h"\n\n'
        out += "".join(f"{e.declaration()}extern const struct wire_enum {e.name}_enum;\n\n" for e in self.enums)
        out += "".join(f"{s.declaration()}extern const struct wire_struct {s.name}_struct;\n\n" for s in self.structs)
        return out + (self.union_declaration() if self.union else "") + "#endif\n"

    def tables(self) -> str:
        out = f'{self.banner()}#include "core/wire/gen/{self.name}.h"\n\n#include <stddef.h>\n\n'
        out += "".join(enum.table() for enum in self.enums) + "".join(struct.table() for struct in self.structs)
        out += "".join(struct.declaration() + struct.table("static ") for struct in self.inline)
        if any(not kind.payload for kind in self.kinds.values()):
            out += 'static const struct wire_struct nothing_struct = {.name = "nothing"};\n\n'
        if self.union:
            rows = "".join(f'    [{kind.name}] = {{"{kind.label}", &{kind.payload or "nothing"}_struct}},\n'
                           for kind in self.kinds.values())
            out += f"const struct {self.union['name']}_kind_info {self.union['name']}_kinds[] = {{\n{rows}}};\n"
        return out


def generate(proto: pathlib.Path) -> dict[str, str]:
    """The generated files by name."""
    files = [File(path) for path in sorted(proto.glob("machine/*.toml"))]
    homes: dict[str, str] = {}
    for path in proto.glob("*.toml"):
        raw = tomllib.loads(path.read_text(encoding="utf-8"))
        homes |= {item.get("c_name", item["name"]): path.stem
                  for what in ("enum", "struct", "message") for item in raw.get(what, [])}
    for file in files:
        for name in [enum.name for enum in file.enums] + [struct.name for struct in file.structs]:
            if name in homes:
                raise Bad(f"{name}: it is declared twice")
            homes[name] = file.name
    return {f"{file.name}.h": file.header(homes) for file in files} | {f"{file.name}.c": file.tables() for file in files}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=pathlib.Path, required=True, metavar="DIR")
    parser.add_argument("proto", type=pathlib.Path, metavar="PROTO_DIR")
    args = parser.parse_args()
    try:
        generated = generate(args.proto)
    except (Bad, tomllib.TOMLDecodeError) as error:
        sys.exit(f"machinegen: {error}")
    for name, text in generated.items():
        path = args.out / name
        if not path.exists() or path.read_text(encoding="utf-8") != text:  # an unchanged file is not compiled again
            path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
