#!/usr/bin/python3
"""scripts/lint/includes.py: includes go only downwards in the table of layers, a folder sees only its libraries, and no two
headers have one name."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers

# Libraries whose headers a folder may include, beyond libc. Every folder may use the ordered tree and the hash table.
EVERYWHERE = {"uthash", "bsd"}
LIBRARIES = {
    "lib/base": {"arpa"}, "core/wire": {"msgpack"}, "core/balance": {"stdatomic"},
    "core/pki": {"sodium", "arpa"}, "core/auth": {"sodium", "arpa"}, "core/audit": {"sodium"}, "core/state": {"sodium"}, "metrics/forecast": {"math"},
    "lib/jsonschema": {"jansson", "float"}, "lib/regex": {"pcre2"},
    "core/gossip": {"zstd"}, "addons/bus/rpc": {"jansson"}, "addons/bus/gateway": {"jansson"},
    "lib/os": {"curl"}, "daemon/store": {"lmdb"}, "formats/spec": {"libfyaml", "jansson"}, "formats/view": {"jansson"},
    "formats/compose": {"yaml", "jansson"}, "api/oidc": {"jansson", "sodium"}, "metrics/analysis": {"jansson"},
    "client/diagnose": {"jansson"}, "client/admin": {"jansson"},
    "daemon": {"sodium", "czmq", "zmq", "gnutls", "jansson"}, "client/libkith": {"zmq"}, "addons/profiler": {"elfutils", "elf", "link", "jansson"},
    "api/http": {"czmq", "zmq", "microhttpd", "gnutls", "wslay", "sha1", "jansson", "msgpack", "zlib", "zstd", "zstd_errors"},
    "workload/image": {"curl", "jansson", "sodium", "zstd"},
    "workload/storage": {"jansson", "sodium"}, "client/remote": {"jansson"}, "api/consul": {"jansson"}, "api/v1": {"jansson"},
    "client/deploy": {"sodium"}, "client/docker": {"jansson"},
    "addons/bus": {"gnutls", "jansson", "microhttpd", "sodium"}, "addons/earn/daemon": {"jansson", "sodium"},
    "cmd": {"sodium", "jansson"},
}
# Folders that a layer below would allow, and the design does not: the machine never reads the store.
FORBIDDEN = {"core/peer": {"lib/os", "daemon/store", "formats/spec", "formats/view", "api/query"}}

# All parts of a folder together: for those that speak of several.
TOGETHER = {"core/control/control_internal.h": {"commands", "operations", "requests", "access"}}

ISO_C = {"assert", "ctype", "errno", "inttypes", "limits", "stdarg", "stdbool", "stdckdint", "stddef", "stdint",
         "stdio", "stdlib", "string"}
# What layers that touch the world may take from libc beyond that (with sys/, linux/, net/, netinet/, arpa/).
POSIX = {"dirent", "dlfcn", "endian", "fcntl", "fnmatch", "fts", "ftw", "getopt", "glob", "grp", "ifaddrs", "libgen", "locale", "mntent",
         "malloc", "math", "netdb",
         "poll", "pthread", "pty", "pwd", "regex", "resolv", "sched", "setjmp", "signal", "spawn", "stdatomic", "strings", "syslog",
         "termios", "threads", "time", "unistd", "utmp", "utmpx", "wchar", "wordexp"}
SYSTEM_FOLDERS = {"sys", "linux", "net", "netinet", "arpa", "asm"}

INCLUDE = re.compile(r'^\s*#\s*include\s+(["<])([^">]+)[">]')


def wrong_own(folder, target, root):
    """What is wrong with `#include "target"` in src/folder, or None."""
    other = layers.directory_of(target)
    if other == "kith":
        return None if folder in ("client/libkith", "client/connection", "cmd") else "public headers are for src/client/libkith, src/client/connection and src/cmd"
    if other not in layers.LAYERS or "/" not in target:
        return 'write it as "FOLDER/module.h"'
    if target.startswith("core/wire/gen/"):
        target = None  # made by the build
    if target and not os.path.exists(os.path.join(root, "src", target)):
        return f"there is no src/{target}"
    if other == folder or other in layers.SAME_LAYER.get(folder, ()):
        return None
    if target and target.startswith(layers.ADD_ONS) and not (folder + "/").startswith(("cmd/", *layers.ADD_ONS)):
        return f"src/{other} is an add-on, which only src/cmd and other add-ons include"
    if folder.startswith("workload/") and other.split("/")[0] == "daemon":
        return "src/workload runs outside the daemon: move what both need to src/workload/runtime"
    if other in FORBIDDEN.get(folder, ()):
        return f"src/{folder} is pure and may not see src/{other}"
    if layers.LAYERS[other] >= layers.LAYERS[folder]:
        return f"src/{other} (layer {layers.LAYERS[other]}) is not below src/{folder} (layer {layers.LAYERS[folder]})"
    return None


def wrong_part(path, target):
    """What is wrong with `#include "target"` in src/FOLDER/PART/path of the same folder, or None."""
    folder = layers.directory_of(path.removeprefix("src/"))
    part = path.removeprefix(f"src/{folder}/").split("/")[0]
    parts = layers.PARTS.get(folder, [])
    if part not in parts or layers.directory_of(target) != folder or part in TOGETHER.get(target, ()):
        return None
    other = target.removeprefix(folder + "/").split("/")[0]
    if other in parts[:parts.index(part) + 1]:
        return None
    return f"src/{folder}/{part} is below it: the order of parts is in scripts/lib/layers.py"


def wrong_system(folder, target):
    """What is wrong with `#include <target>` in src/folder, or None."""
    first = target.split("/")[0].removesuffix(".h")
    if "/" not in target and first in ISO_C:
        return None
    if first in EVERYWHERE or first in LIBRARIES.get(folder, ()):
        return None
    if folder not in layers.PURE and (first in SYSTEM_FOLDERS if "/" in target else first in POSIX):
        return None
    why = "is pure" if folder in layers.PURE else "may not see that library"
    return f"src/{folder} {why}: its table in scripts/lint/includes.py has no <{target}>"


def named_twice(paths):
    """Headers with the name of another: which of them is meant would be known from the folder alone."""
    first = {}
    for path in paths:
        if path.startswith(("src/cmd/", "src/workload/runner/")):  # private to one program
            continue
        other = first.setdefault(os.path.basename(path), path)
        if other != path:
            yield f"{path}:1: {other} has this name: put the folder's name in front of the higher one's"


def check(root):
    problems = list(named_twice(layers.files(root, ["src"], (".h",))))
    for path in layers.files(root, ["src"], (".c", ".h")):
        folder = layers.directory_of(path.removeprefix("src/"))
        if folder not in layers.LAYERS:
            problems.append(f"{path}:1: src/{folder} is in no layer of scripts/lib/layers.py")
            continue
        if folder in layers.PARTS and path.count("/") > 3 and path.split("/")[3] not in layers.PARTS[folder]:
            problems.append(f"{path}:1: {os.path.dirname(path)} has no place among PARTS of scripts/lib/layers.py")
        text = layers.read(root, path)
        for number, line in enumerate(text.splitlines(), 1):
            match = INCLUDE.match(line)
            if match:
                own, target = match.group(1) == '"', match.group(2)
                wrong = wrong_own(folder, target, root) or wrong_part(path, target) if own else wrong_system(folder, target)
                if wrong:
                    problems.append(f"{path}:{number}: {line.strip()}: {wrong}")
    return problems


if __name__ == "__main__":
    layers.finish(check(layers.ROOT), "The layers are in docs/architecture.md.")
