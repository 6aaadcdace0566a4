#!/usr/bin/python3
"""scripts/lint/selftest.py: each lint test fails on a planted violation, and is content without it."""
import os
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "..", "lib")]
sys.path.insert(0, os.path.join(HERE, "../../test/support/labs"))
import layers

import commands
import determinism
import docs
import exports
import format as formatting
import functions
import includes
import limits
import openapi
import pages
import permissions
import ports
import processes
import programs
import protocol
import scenarios
import scripts
import static
import symbols
import verbs
import user_text
import vocabulary

CASES = []


def case(test):
    CASES.append(test)
    return test


def plant(root, path, text):
    """Writes one file of a planted tree."""
    path = os.path.join(root, path)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def only(problems, *words):
    """Asserts that there is exactly one problem and that it names all the words."""
    assert len(problems) == 1, problems
    for word in words:
        assert word in problems[0], (word, problems[0])


@case
def scripts_that_the_usual_checks_complain_of(root):
    plant(root, scripts.UNCHECKED, "# files\nscripts/before.py\n")
    plant(root, "scripts/before.py", "import os\n")
    plant(root, "test/test_it.py", "def test():\n    return 1\n")
    plant(root, "scripts/good", "#!/usr/bin/python3\ndef one() -> int:\n    return 1\n")
    assert scripts.check(root) == []
    plant(root, "scripts/good", "#!/usr/bin/python3\ndef one():\n    return 1\n")
    only(scripts.check(root), "scripts/good:2", "annotation")
    plant(root, "scripts/good", "#!/bin/sh\nexit 0\n")
    plant(root, "test/test_it.py", "import os\n")
    only(scripts.check(root), "test/test_it.py:1", "F401")


@case
def pages_whose_types_do_not_fit(root):
    if not shutil.which("tsc") or not shutil.which("eslint"):
        return
    plant(root, "src/api/ui/pages/a.js", "/** @param {number} n */\nexport const f = (n) => n + 1;\n")
    assert pages.check(root) == [], pages.check(root)
    plant(root, "src/api/ui/pages/a.js", "/** @param {number} n */\nexport const f = (n) => n.length;\n")
    only(pages.check(root), "src/api/ui/pages/a.js(2", "length")
    plant(root, "src/api/ui/pages/a.js", "document.body.innerHTML = location.hash;\n")
    assert any("Text stays text" in problem for problem in pages.check(root)), pages.check(root)


@case
def include_of_an_add_on(root):
    plant(root, "src/addons/bus/rules/rule.h", "")
    plant(root, "src/cmd/kith/a.c", '#include "addons/bus/rules/rule.h"\n')
    plant(root, "src/addons/earn/a.c", '#include "addons/bus/rules/rule.h"\n')
    assert includes.check(root) == []
    plant(root, "src/daemon/a.c", '#include "addons/bus/rules/rule.h"\n')
    only(includes.check(root), "src/daemon/a.c:1", "add-on")


@case
def include_of_the_command_line(root):
    plant(root, "src/cmd/kith/cli_request.h", "")
    plant(root, "src/addons/bus/queues/a.c", '#include "cmd/kith/cli_request.h"\n')
    only(includes.check(root), "src/addons/bus/queues/a.c:1", "layer 11")


@case
def include_that_climbs(root):
    plant(root, "src/core/gossip/gossip.h", "")
    plant(root, "src/core/wire/a.c", '#include "core/gossip/gossip.h"\n')
    only(includes.check(root), "src/core/wire/a.c:1", "layer 4")


@case
def include_between_folders_of_a_layer(root):
    plant(root, "src/core/balance/pick.h", "")
    plant(root, "src/lib/graph/a.c", '#include "core/balance/pick.h"\n')
    only(includes.check(root), "src/lib/graph/a.c:1", "layer 2")


@case
def include_of_the_store_by_the_machine(root):
    plant(root, "src/daemon/store/store.h", "")
    plant(root, "src/core/peer/a.c", '#include "daemon/store/store.h"\n')
    only(includes.check(root), "src/core/peer/a.c:1", "pure")


@case
def include_of_the_daemon_by_a_workload(root):
    plant(root, "src/daemon/pollset.h", "")
    plant(root, "src/workload/storage/a.c", '#include "daemon/pollset.h"\n')
    only(includes.check(root), "src/workload/storage/a.c:1", "outside the daemon")


@case
def include_of_a_missing_module(root):
    plant(root, "src/lib/graph/a.c", '#include "lib/base/nothing.h"\n')
    only(includes.check(root), "no src/lib/base/nothing.h")


@case
def include_of_a_strange_library(root):
    plant(root, "src/core/state/a.c", "#include <stdint.h>\n#include <sodium.h>\n#include <msgpack.h>\n")
    only(includes.check(root), "src/core/state/a.c:3", "msgpack.h")


@case
def include_of_a_clock_in_a_pure_folder(root):
    plant(root, "src/core/gossip/a.c", "#include <time.h>\n")
    plant(root, "src/daemon/a.c", "#include <time.h>\n#include <sys/socket.h>\n")
    only(includes.check(root), "src/core/gossip/a.c:1", "time.h")


@case
def include_in_no_layer(root):
    plant(root, "src/util/a.c", "")
    only(includes.check(root), "src/util", "no layer")


@case
def include_that_climbs_within_a_folder(root):
    plant(root, "src/core/control/placement/scheduler.h", '#include "core/control/catalog/catalog.h"\n')
    plant(root, "src/core/control/catalog/catalog.h", "")
    plant(root, "src/core/control/control_internal.h", '#include "core/control/placement/scheduler.h"\n')
    plant(root, "src/core/control/requests/a.c", '#include "core/control/control_internal.h"\n')
    assert includes.check(root) == []
    plant(root, "src/core/control/catalog/a.c", '#include "core/control/placement/scheduler.h"\n')
    only(includes.check(root), "src/core/control/catalog/a.c:1", "order of parts")
    plant(root, "src/core/control/catalog/a.c", "")
    plant(root, "src/core/control/new/a.c", "")
    only(includes.check(root), "src/core/control/new/a.c:1", "PARTS")


@case
def header_with_the_name_of_another(root):
    plant(root, "src/lib/base/queue.h", "")
    plant(root, "src/daemon/queue.c", "")
    assert includes.check(root) == []
    plant(root, "src/daemon/queue.h", "")
    only(includes.check(root), "src/lib/base/queue.h:1", "src/daemon/queue.h")


@case
def include_downwards_is_right(root):
    plant(root, "src/lib/base/ulid.h", "#include <stdint.h>\n")
    plant(root, "src/core/peer/a.c", '#include "lib/base/ulid.h"\n#include "core/wire/gen/member.h"\n#include <uthash.h>\n')
    assert includes.check(root) == []


@case
def what_differs_from_run_to_run(root):
    plant(root, "src/core/gossip/a.c", '/* a double\n miss */\nint f(void); // float\nstatic const char s[] = "float";\n')
    plant(root, "src/daemon/a.c", "double f(void);\n")
    assert determinism.check(root) == []
    plant(root, "src/core/gossip/a.c", "int i;\ndouble f(void);\n")
    only(determinism.check(root), "src/core/gossip/a.c:2", "integers")
    plant(root, "src/core/gossip/a.c", "HASH_ITER(hh, all, one, next)\n")
    only(determinism.check(root), "src/core/gossip/a.c:1", "hash table")
    plant(root, "src/core/gossip/a.c", 'buf_printf(out, "at %p", here);\n')
    only(determinism.check(root), "src/core/gossip/a.c:1", "address")


def archive(root, text):
    source = plant(root, "a.c", text)
    subprocess.run(["cc", "-c", "-O2", source, "-o", f"{source}.o"], check=True)
    subprocess.run(["ar", "rcs", f"{source}.a", f"{source}.o"], check=True)
    return f"{source}.a"


@case
def symbol_not_allowed(root):
    path = archive(root, "int socket(int, int, int);\nint f(void);\nint f(void) { return socket(1, 1, 0); }\n")
    only(symbols.check({"core/gossip": path}, {}), "src/core/gossip", "socket")


@case
def symbol_allowed_to_another_folder(root):
    path = archive(root, "char *getenv(const char *);\nchar *f(void);\nchar *f(void) { return getenv(\"A\"); }\n")
    entries = symbols.allowed("getenv base reads nothing\n")
    only(symbols.check({"core/gossip": path}, entries), "src/core/gossip", "getenv")
    assert symbols.check({"base": path}, entries) == []


@case
def symbol_not_called_any_more(root):
    path = archive(root, "int f(void);\nint f(void) { return 1; }\n")
    only(symbols.check({"base": path}, symbols.allowed("malloc base memory\n")), "malloc", "any more")


@case
def symbol_of_the_whole_process(root):
    path = archive(root, "unsigned umask(unsigned);\nunsigned f(void);\nunsigned f(void) { return umask(0); }\n")
    only(symbols.check_threaded({"shell": path}), "src/shell", "umask")


@case
def symbol_without_a_reason(_root):
    try:
        symbols.allowed("malloc base\n")
    except ValueError:
        return
    raise AssertionError("accepted")


def function(lines):
    return "int f(void)\n{\n" + "    g();\n" * (lines - 3) + "}\n"


@case
def function_too_long(root):
    plant(root, "src/lib/base/a.c", function(80) + "\nstatic " + function(81))
    only(functions.check(root, ""), "src/lib/base/a.c:82", "81 lines")


@case
def process_created_elsewhere(root):
    plant(root, "src/lib/os/a.c", '/* fork()\n */ char *s = "fork()";\nint a = spawn_fork(0);\n')
    assert processes.check(root, {}) == []
    only(processes.check(root, {"src/lib/os/a.c": "why"}), "src/lib/os/a.c", "remove it")
    plant(root, "src/lib/os/a.c", "/*\n */\nint a = fork();\n")
    only(processes.check(root, {}), "src/lib/os/a.c:3", "fork()")
    assert processes.check(root, {"src/lib/os/a.c": "why"}) == []


@case
def logic_in_a_program(root):
    path = "src/cmd/kith/a.c"
    plant(root, "src/lib/os/a.c", "int a = socket(0);\n")
    plant(root, path, '/* socket() */ char *s = "mdb_get()";\nint a = io->send(0) + bus_send(0);\n')
    assert programs.check(root, {}, 2) == []
    only(programs.check(root, {}, 1), "src/cmd has 2 lines")
    only(programs.check(root, {(path, "sockets"): "why"}, 2), path, "remove it")
    for facility, function in (("sockets", "socket"), ("HTTP requests", "http_client_send"), ("threads", "pthread_create"),
                               ("child processes", "spawn_run"), ("cryptography", "crypto_sign"), ("LMDB", "mdb_get")):
        plant(root, path, f"\nint a = {function}(0);\n")
        only(programs.check(root, {}, 2), path + ":2", facility)
        assert programs.check(root, {(path, facility): "why"}, 2) == []


@case
def file_too_long(root):
    plant(root, "src/lib/base/a.c", "int a;\n" * 1000)
    assert functions.long_files(root) == []
    plant(root, "src/lib/base/a.c", "int a;\n" * 1001)
    only(functions.long_files(root), "src/lib/base/a.c", "1001 lines")
    assert functions.check(root, "") == []


@case
def function_in_python_too_long(root):
    plant(root, "scripts/lib/a.py", "def f():\n" + "    pass\n" * 80)
    only(functions.check(root, ""), "scripts/lib/a.py:1", "81 lines")


@case
def function_ratchet_only_shrinks(root):
    plant(root, "src/lib/base/a.c", function(90))
    assert functions.check(root, "src/lib/base/a.c f 90\n") == []
    only(functions.check(root, "src/lib/base/a.c f 85\n"), "grew from 85 to 90")
    only(functions.check(root, "src/lib/base/a.c f 95\n"), "90 lines now")
    plant(root, "src/lib/base/a.c", function(70))
    only(functions.check(root, "src/lib/base/a.c f 90\n"), "take it out")


@case
def format_wrong(root):
    shutil.copy(os.path.join(layers.ROOT, ".clang-format"), root)
    good = plant(root, "src/lib/base/good.c", "int f(void)\n{\n    return 1;\n}\n")
    bad = plant(root, "src/lib/base/bad.c", "int f(void) { return 1; }\n")
    command = [os.path.join(layers.ROOT, "scripts/format"), "--check"]
    assert subprocess.run([*command, good], capture_output=True, check=False).returncode == 0
    done = subprocess.run([*command, good, bad], capture_output=True, check=False)
    assert done.returncode == 1 and b"bad.c" in done.stdout and b"good.c" not in done.stdout, done


@case
def comment_too_wide(root):
    plant(root, "src/lib/base/a.c", f'/* {"a" * 114} */\nconst char *s = "/* {"b" * 120} */";\n')
    assert list(formatting.check(root)) == []
    plant(root, "src/lib/base/a.c", f'int a;\n/* {"a" * 115} */\n')
    only(list(formatting.check(root)), "src/lib/base/a.c:2", "121 columns")


@case
def document_names_a_missing_file(root):
    plant(root, "src/lib/base/a.c", "")
    plant(root, "README.md", "See `src/lib/base/a.c`, `src/lib/base/b.c` and `src/GROUP/DIRECTORY/MODULE.c`.\n")
    only(docs.check(root), "README.md:1", "src/lib/base/b.c")


@case
def document_names_a_missing_file_in_a_code_block(root):
    plant(root, "README.md", "```\nscripts/nothing --fast\n```\n")
    assert any("scripts/nothing does not exist" in p for p in docs.check(root))


@case
def document_names_a_missing_program(root):
    plant(root, "README.md", "Run `build/kithd`, then `build/kitty`.\n")
    only(docs.check(root), "build/kitty")


@case
def document_links_nowhere(root):
    plant(root, "docs/a.md", "[this](a.md), [that](b.md), [web](https://example.org/x)\n")
    only(docs.check(root), "b.md")


@case
def document_names_a_missing_flag(root):
    plant(root, "src/cmd/kithd.c", '{"seed", required_argument, NULL, 1}\n')
    plant(root, "scripts/sweep", "--seeds\n")
    plant(root, "README.md", "Run `kithd --seed A --speed 3` and `scripts/sweep --seeds 3`; `git --version` is another's.\n")
    only(docs.check(root), "kithd knows no --speed")


@case
def document_names_a_missing_function(root):
    plant(root, "src/lib/base/a.c", "int there(void);\n")
    plant(root, "README.md", "`there()` does it, `gone()` does not.\n")
    only(docs.check(root), "README.md:1", "gone()")


@case
def comment_names_a_missing_file(root):
    plant(root, "src/lib/base/a.c", "/* See a.c, NAME.h\n * and b.h. */\n#include <linux/magic.h>\n")
    only(docs.check(root), "src/lib/base/a.c:2", "b.h")


@case
def document_with_another_table_of_layers(root):
    table = "".join(f"| {layer} | src/{folder} | x |\n" for folder, layer in layers.LAYERS.items())
    plant(root, "docs/architecture.md", table)
    assert docs.check(root) == []
    plant(root, "docs/architecture.md", table.replace("| 3 | src/core/state", "| 4 | src/core/state"))
    only(docs.check(root), "src/core/state", "layer 4")


@case
def command_without_help(root):
    path = plant(root, "scripts/x", "#!/bin/sh\nset -eu\necho hello\n")
    os.chmod(path, 0o755)
    only(commands.check(root), "scripts/x", "--help")


@case
def command_that_ignores_errors(root):
    path = plant(root, "scripts/x", "#!/bin/sh\necho scripts/x\n")
    os.chmod(path, 0o755)
    only(commands.check(root), "scripts/x", "set -eu")


@case
def table_of_permissions_not_current(_root):
    page, proto = layers.read(layers.ROOT, permissions.PAGE), os.path.join(layers.ROOT, "proto")
    assert permissions.check(page, proto) == []
    assert len(permissions.check(page.replace("`priority` |", "`count` |"), proto)) == 1


@case
def tables_of_ports_not_current(_root):
    page, header = layers.read(layers.ROOT, ports.PAGE), layers.read(layers.ROOT, ports.HEADER)
    assert ports.check(page, header) == []
    assert len(ports.check(page, header.replace("5486", "5386"))) == 1
    only(ports.check(page, header + "#define PORT_NEW 1\n"), "PORT_NEW")


@case
def table_of_limits_not_current(_root: str) -> None:
    page, values = layers.read(layers.ROOT, limits.PAGE), limits.read_constants(layers.ROOT)
    assert limits.check(page, values) == []
    only(limits.check(page, values | {"VOLUMES_MAX": {"7u"}}), "not current")
    only(limits.check(page, values | {"VOLUMES_MAX": set()}), "VOLUMES_MAX")


@case
def section_without_a_scenario(_root: str) -> None:
    texts = {"a.md": "## One\n\n    kith status\n\n## Two\n\n    kith members\n"}
    assert scenarios.check(texts, '@scenario("a.md#One")\n@scenario("a.md#Two")') == []
    only(scenarios.check(texts, '@scenario("a.md#One")'), "no scenario")
    only(scenarios.check(texts, '@scenario("a.md#Three")'), "no section")


@case
def page_without_a_scenario(_root):
    pages = {"a.md": "Run:\n\n    kith status\n", "b.md": "Save:\n\n    service: web\n"}
    assert scenarios.check(pages, '@scenario("a.md")') == []
    only(scenarios.check(pages, ""), "a.md", "no scenario")
    only(scenarios.check({"a.md": "Run:\n\n    make\n    kith status\n"}, ""), "a.md", "does not know")
    only(scenarios.check({}, '@scenario("a.md")'), "no page a.md")


@case
def protocol_page_not_current(root):
    shutil.copytree(os.path.join(layers.ROOT, "proto"), os.path.join(root, "proto"))
    page = os.path.join(root, "protocol.md")
    shutil.copy(os.path.join(layers.ROOT, "docs/internals/protocol.md"), page)
    assert protocol.check(root, page) == []
    with open(page, "a", encoding="utf-8") as file:
        file.write("by hand\n")
    assert len(protocol.check(root, page)) == 1


FAULTY = """#include <stdlib.h>
int f(int n);
int f(int n)
{
    int *p = malloc(sizeof *p);
    int table[4] = {0};
    table[0] = n;
    free(p);
    return table[4] + *p;
}
"""


@case
def export_that_nobody_uses(root):
    plant(root, "src/lib/base/a.h", "/* gone() was here */\nint a_one(int x); /* for b.c */\nint a_two(void);\nstruct a *a_three(void);\n")
    plant(root, "src/lib/base/a.c", "int a_one(int x)\n{\n    return a_two() + x;\n}\n\nstruct a *a_three(void)\n{\n}\n")
    plant(root, "src/lib/base/b.c", "void b(void)\n{\n    a_one(1);\n}\n")
    plant(root, "test/unit/lib/base/test_a.c", "    assert_non_null(a_three());\n")
    only(exports.check(root), "src/lib/base/a.h:3", "a_two")


ROUTE = '''[[route]]
http = "GET /api/v1/a"
handler = "a"
permission = "none"
commands = [%s]
operation = "a"
tag = "a"
summary = "A."
response = "string"
'''


@case
def verb_without_a_way_over_http(root):
    plant(root, verbs.VERBS, '    {"members", "",\n    {"token new", "",\n    {"dance", "",\n')
    plant(root, verbs.WAYS, ROUTE % '"members"' + '[commands_without_route]\n"token new" = "a secret"\n')
    only(verbs.check(root), "kith dance")


@case
def way_over_http_without_a_verb(root):
    plant(root, verbs.VERBS, '    {"members", "",\n')
    plant(root, verbs.WAYS, ROUTE % '"members", "dance"')
    only(verbs.check(root), "kith dance")


@case
def openapi_document_that_is_not_current(root):
    plant(root, openapi.COMPONENTS, "openapi: 3.1.0\ncomponents:\n  responses: {Error: {description: Failed.}}\n")
    plant(root, verbs.WAYS, ROUTE % '"a"')
    plant(root, openapi.DOCUMENT, openapi.generated(root))
    assert not openapi.check(root)
    plant(root, verbs.WAYS, ROUTE.replace("GET", "PUT") % '"a"')
    only(openapi.check(root), "not current")


@case
def malformed_openapi_document(root):
    for operations, problem in (("get: {summary: a, summary: b}, put: {}", "summary is already in line 1"),
                                ("get: {$ref: '#/components/schemas/Gone'}, put: {}", "Gone has no target"),
                                ("get: {summary: a name, or an ID}, put: {}", "or an ID is not a string, or has no value"),
                                ("get: {responses: {200: {}}}, put: {}", "200 is not a string"),
                                ("get: {operationId: a}, put: {operationId: a}", "2 operations have the operationId a")):
        only(openapi.invalid("paths: {/a: {%s}}" % operations), problem)


@case
def clang_tidy_finds_a_fault(root):
    shutil.copy(os.path.join(layers.ROOT, ".clang-tidy"), root)
    plant(root, "src/lib/base/a.c", FAULTY)
    plant(root, "compile_commands.json", f'[{{"directory": "{root}", "file": "src/lib/base/a.c", "command": "cc -c src/lib/base/a.c"}}]')
    assert "clang-analyzer" in dict(static.tidy(root, root, ["src/lib/base/a.c"]))["src/lib/base/a.c"]


@case
def what_was_changed_lately_is_looked_at(root):
    plant(root, "src/lib/base/a.c", FAULTY)
    for command in (["init", "-q"], ["add", "-A"], ["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qm", "A"]):
        subprocess.run(["git", "-C", root, *command], check=True)
    assert "src/lib/base/a.c" in static.recent(root)
    assert "src/lib/base/b.c" not in static.recent(root)


@case
def cppcheck_finds_a_fault(root):
    plant(root, "src/lib/base/a.c", FAULTY)
    assert "arrayIndexOutOfBounds" in static.cppcheck(root, root, ["src/lib/base/a.c"])


@case
def new_text_in_the_old_vocabulary(_root):
    def diff(path, *lines):
        return f"diff --git a/{path} b/{path}\n--- a/{path}\n+++ b/{path}\n@@ -1 +7 @@\n" + "\n".join(lines) + "\n"

    better = vocabulary.terms("folder, folders = directory\n")
    only(vocabulary.check(diff("a.js", "+int a;", "+/* Makes the folder. */"), better), "a.js:8", "directory")
    only(vocabulary.check(diff("a.md", "+Folders are kept."), better), "a.md:7", "directory")
    assert vocabulary.check(diff("a.js", "+make(folder);"), better) == []
    assert vocabulary.check(diff("a.md", "-The folder is old.", "+The folder is new."), better) == []


@case
def whole_c_files_use_the_vocabulary(root):
    better = vocabulary.terms("folder, for good = directory\n")
    plant(root, "proto/a.toml", '[[struct]]\nname = "move"\nfields = [{id=1, name="old_folder"}]\n')
    plant(root, "src/a.c", 'int a[MOVE_OLD_FOLDER_MAX] = {m->old_folder, "folder", unfolder}; /* the key `folder` */\n')
    assert list(vocabulary.check_c_files(root, better)) == []
    for text in ("int make_folder;", "#define FOLDER_MAX 1", "/* It is gone for\n * good. */", 'puts("no such folder");'):
        plant(root, "test/b.c", "\n" + text + "\n")
        only(list(vocabulary.check_c_files(root, better)), "test/b.c:2", "directory")


@case
def text_that_users_read(root):
    plant(root, "docs/a.md", "# A title\n\n[here](#a-title), and `folder` as code.\n")
    plant(root, "src/a.js", '/* a "quoted folder" */ const key = "folder";\n')
    assert user_text.check(root) == []
    for text, problem in (("[there](a.md#other)", "#other"), ("The folder.", "directory"), ("word " * 25, "125 columns")):
        plant(root, "docs/b.md", text + "\n")
        only(user_text.check(root), "docs/b.md:1", problem)
    plant(root, "docs/b.md", "")
    plant(root, "src/a.js", 'const why = "no such folder";\n')
    only(user_text.check(root), "src/a.js:1", "directory")


def main():
    failed = 0
    for test in CASES:
        with tempfile.TemporaryDirectory() as root:
            try:
                test(root)
            except Exception as error:  # pylint: disable=broad-except # every kind of failure is one
                failed += 1
                print(f"{test.__name__}: {type(error).__name__}: {error}")
    print(f"{len(CASES) - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
