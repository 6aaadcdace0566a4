"""test_kith_usage.py KITH: what `kith` says when it is used wrongly, and what it does without a cluster."""
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

KITH = sys.argv[1]
ROOT = pathlib.Path(__file__).resolve().parents[3]
INTERNAL = {"earn serve", "functions serve", "gateway serve", "messages bridge", "messages pass", "messages watch", "queue serve",
            "remote", "rule do", "rule serve"}
FIRST_WORDS_MAX = 65
# These strings contain a former name, but are data: the contexts of derived keys, a stored mark, and a command for older hosts.
NOT_TEXT = {("src/api/http/session.c", "session"), ("src/core/auth/bus_keys.c", "messages"),
            ("src/core/control/requests/firewall_requests.c", "firewall"), ("src/addons/bus/server/bus_grow_restore.c", "messages grow"),
            ("src/client/remote/remote_firewall.c", "firewall open")}
FAILURES = []


def kith(*args, env=None, stdin=None):
    """(status, stdout, stderr), with no cluster in sight unless env says otherwise."""
    clean = {k: v for k, v in os.environ.items() if not k.startswith("KITH_")}
    clean["KITH_ADDR"] = "/nonexistent/kithd.sock"
    clean.update(env or {})
    done = subprocess.run([KITH, *args], input=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=clean, text=True,
                          timeout=60, check=False)
    return done.returncode, done.stdout, done.stderr


def expect(what, status, words, got):
    text = got[1] + got[2]
    if got[0] != status or words not in text:
        FAILURES.append(f"{what}: status {got[0]} (wanted {status}), and this should hold {words!r}:\n{text}")


def mistakes():
    for args, words in (
            ([], "kith --help"),
            (["membes"], "did you mean 'members'?"),
            (["cluster"], "needs one of these subcommands: backup, eviction, firewall, heal, init,"),
            (["auth", "role"], "'auth role' needs one of these subcommands: apply, ls, rm, show"),
            (["voters"], "'voters' needs one of these subcommands: reset"),
            (["auth", "role", "aply", "f"], "did you mean 'auth role apply'?"),
            (["hots", "drain", "a"], "did you mean 'host drain'?"),
            (["drian", "a"], "did you mean 'host drain'?"),
            (["service", "rolback", "web"], "did you mean 'service rollback'?"),
            (["cluster", "eviction", "of"], "did you mean 'cluster eviction off'?"),
            (["service", "rollback", "--wait"], "kith service rollback needs SERVICE"),
            (["rollback"], "kith rollback needs SERVICE"),
            (["cluster", "restore"], "kith cluster restore needs FILE"),
            (["volume", "promot", "x"], "did you mean 'volume promote'?"),
            (["backup", "run", "db"], "did you mean 'backups run'?"),
            (["kv", "pt", "a", "b"], "did you mean 'kv put'?"),
            (["cluster", "inti"], "did you mean 'cluster init'?"),
            (["tokn", "ls"], "did you mean 'token ls'?"),
            (["eviction", "of"], "did you mean 'eviction off'?"),
            (["images", "purne"], "did you mean 'images prune'?"),
            (["certs", "enabel", "a@b.example", "--accept-terms"], "did you mean 'certs enable'?"),
            (["images", "nginx"], "unexpected argument 'nginx'"),
            (["deploy", "--sync", "--timeout", "15s"], "--sync needs PATH"),
            (["members", "--al"], "did you mean --all?"),
            (["members", "--dot"], "kith members takes no --dot"),
            (["members", "x"], "unexpected argument 'x'"),
            (["service"], "kith service needs NAME"),
            (["scale", "api", "many"], "'many' is not a count"),
            (["stop"], "services to stop, or stop the whole cluster with --all"),
            (["stop", "api", "--all"], "services to stop, or stop the whole cluster with --all"),
            (["stop", "api", "--keep-daemons"], "requires --all"),
            (["commands", "abc"], "not a command id"),
            (["logs", "api", "-o", "yaml"], "as text or with -o json"),
            (["register", "db", "10.0.0.7"], "expected ADDR:PORT"),
            (["service", "x" * 70], "service")):
        expect(" ".join(args), 2, words, kith(*args))


def listed(text):
    return re.findall(r"^  ([a-z-]+(?: [a-z][a-z-]*){0,2})  ", text.partition("Global flags:")[0].partition("More commands:")[0], re.M)


def help_texts():
    expect("--ack of receive stands alone", 0, "--ack   ", kith("help", "receive"))
    status, text, _ = kith("--help")
    expect("--help", 0, "Exit status", (status, text, ""))
    expect("--version", 0, "kith ", kith("--version"))
    if not text.isascii() or len(text.splitlines()) > 45 or max(map(len, text.splitlines())) > 100 or len(listed(text)) < 20:
        FAILURES.append(f"--help does not fit on a screen, or lacks the everyday commands:\n{text}")
    if not {"release rollback", "releases", "env set", "certs"} <= set(listed(text)) or "service rollback" in listed(text):
        FAILURES.append(f"--help does not have the commands for a Compose file:\n{text}")
    for half in ("rule", "cluster", "key", "host", "auth role"):
        expect(f"{half} -h", 0, f"kith {half} ...", kith(*half.split(), "-h"))
    everything = listed(kith("help", "all")[1])
    if len({name.split()[0] for name in everything}) > FIRST_WORDS_MAX:
        FAILURES.append(f"the help has more than {FIRST_WORDS_MAX} first words: put the new command under a noun")
    for noun in {name.rpartition(" ")[0] for name in everything} - {""}:
        if missing := {name for name in everything if name.startswith(noun + " ")} - set(listed(kith(*noun.split(), "-h")[1])):
            FAILURES.append(f"kith {noun} -h lacks {missing}")
    groups = text.partition(" one of\n")[2].partition("\n\n")[0].split()
    if [name for group in groups for name in listed(kith("help", group)[1])] != everything or len(set(everything)) != len(everything):
        FAILURES.append("the groups do not have each command once")
    pages = {name: kith(*name.split(), "-h") for name in everything}
    for name, page in pages.items():
        expect(f"{name} -h", 0, f"kith {name}", page)
        expect(f"help {name}", 0, page[1], kith("help", *name.split()))
        expect(f"the example of {name}", 0, f"kith {name}", (0, page[1].partition("Example:\n")[2].partition("\n")[0], ""))
    names = set(everything) | {name for page in pages.values() for name in aliases_in(page[1])}
    tables = "".join(path.read_text() for path in (ROOT / "src/cmd/kith").glob("verbs*.c"))
    hidden = set(re.findall(r'^    \{"([a-z -]+)", "', tables, re.M)) - names
    unlisted = {name for name in hidden if kith(*name.split(), "-h") not in pages.values()}
    if unlisted != INTERNAL:
        FAILURES.append(f"wrongly hidden or listed: {unlisted ^ INTERNAL}")
    for name in INTERNAL:
        expect(f"{name} -h", 0, f"kith {name}", kith(*name.split(), "-h"))
    return pages


def aliases_in(page):
    return re.findall(r"^  kith (.*)", page.partition("Aliases:\n")[2].partition("\n\n")[0], re.M)


def aliases(pages):
    """Each has the help of its command, and none takes the name of a service away."""
    for page in pages.values():
        for alias in aliases_in(page[1]):
            expect(f"{alias} -h", 0, page[1], kith(*alias.split(), "-h"))
    for name, page in pages.items():
        if name.startswith("service ") and page[1].startswith((f"kith {name} [", f"kith {name}:")):
            FAILURES.append(f"kith {name} needs no argument, so it cannot be told from a service of that name")
    for words in (["service", "show"], ["service", "rm"], ["service", "show", "web"], ["secret", "ls"], ["host", "rm", "a"]):
        status, _, err = kith("-o", "json", *words)
        expect(" ".join(words), 1, '"code":"unreachable"', (status, err, ""))


def released_names():
    """Returns each with the name under which help shows its command now."""
    header, *lines = (ROOT / "test/compat/commands").read_text().splitlines()
    if (ROOT / "test/compat/released").read_text().split()[-1] not in header:
        FAILURES.append("add the new command names of the last release to test/compat/commands")
    return {line.split(" = ")[0]: line.split(" = ")[-1] for line in lines}


def released_names_work(pages):
    """Each has the help of its command, and takes the arguments of that command's example."""
    for old, new in released_names().items():
        if new in INTERNAL:
            continue
        if kith(*old.split(), "-h") != pages.get(new) or kith("help", *old.split()) != pages.get(new):
            FAILURES.append(f"kith {old} is no longer kith {new}")
        elif old != new and new != "metrics plot":
            parses(old, pages[new][1].partition("Example:\n")[2].partition("\n")[0].partition("kith ")[2].replace(new, old, 1))


def texts():
    """Yields each path and its text, in one line. Release notes and the list of former names may have those."""
    for top in ("README.md", "CONTRIBUTING.md", "SECURITY.md", "docs", "src", "include", "proto", "deploy"):
        for path in sorted((ROOT / top).rglob("*")) or [ROOT / top]:
            text = path.read_text(errors="replace") if path.is_file() else ""
            text = re.split(r"\n## (?:\d+\.\d+\.\d+|Former command names)", text)[0]
            yield str(path.relative_to(ROOT)), re.sub(r'(?:\\n| )"\n\s*"|\n +\* |\s+', " ", text)


def hidden_names(pages):
    """No text uses one, and the manual says what has replaced each."""
    shown = set(pages) | {alias for page in pages.values() for alias in aliases_in(page[1])} | INTERNAL
    hidden = {old: new for old, new in released_names().items() if old not in shown}
    names = "|".join(sorted(shown | set(hidden), key=len, reverse=True))
    pattern = re.compile(rf"(`|(?<![\w/.-]))kith(?: (?:-[ao]|--context) \S+)* ({names})(?![\w-])")
    for path, text in texts():
        for quote, name in set(pattern.findall(text)):
            if name in hidden and (quote or (path, name) not in NOT_TEXT):
                FAILURES.append(f"{path}: write `kith {hidden[name]}` instead of `kith {name}`")
    table = (ROOT / "docs/reference/compatibility.md").read_text().partition("## Former command names")[2]
    rows = dict(re.findall(r"^\| `([a-z -]+)` \| `([a-z -]+)`", table, re.M))
    for old, new in hidden.items():
        noun, _, rest = old.partition(" ")
        if rows.get(old, f"{rows.get(noun)} {rest}") not in (new, *aliases_in(pages[new][1])):
            FAILURES.append(f"docs/reference/compatibility.md does not say that {old} is now {new}")


def completions(line):
    script = kith("completion", "bash")[1] + f"""kith() {{ printf 'NAME\\n%s-1\\n' "$1"; }}
        COMP_WORDS=({shlex.join(["kith", *line.split(" ")])}); COMP_CWORD={line.count(" ") + 1}; _kith; echo "${{COMPREPLY[@]}}" """
    return set(subprocess.run(["bash"], input=script, stdout=subprocess.PIPE, text=True, timeout=60, check=True).stdout.split())


def completion(pages):
    """It offers the names of the help, one word at a time. After a former name it still completes the rest."""
    for line, wanted in (("", {name.split()[0] for name in pages}), ("cluster fi", {"firewall"}),
                         ("token ", {"create", "ls", "revoke", "rm"}),
                         ("cluster firewall o", {"on", "off", "open"}), ("firewall o", {"on", "off", "open"}),
                         ("host drain ", {"members-1"}), ("drain ", {"members-1"}), ("logs web ", {"services-1"}),
                         ("service rollback --with", {"--with-data"}), ("rollback --with", {"--with-data"})):
        if (got := completions(line)) != wanted:
            FAILURES.append(f"the completion of {line!r} is wrong in {got ^ wanted}")


def parses(what, line):
    """Nothing runs: the last -o counts, and csv is refused right after the flags and arguments have been checked."""
    words = shlex.split(re.split(r" (?:[<>|#]|&&|2>)|;", line)[0])
    at = words.index("--") if "--" in words else len(words)
    if "report" in words[:2] and words[0] in ("metrics", "report"):  # It accepts csv, and goes on to look for the daemon.
        expect(what, 1, "/nonexistent/kithd.sock", kith(*words, "-o", "csv"))
        return
    expect(what, 2, "-o csv is for", kith(*words[:at], "-o", "csv", *words[at:]))


def examples(pages):
    """Every example has flags and arguments that its command takes."""
    for name, page in pages.items():
        line = page[1].partition("Example:\n")[2].partition("\n")[0]
        if not name.startswith(("metrics plot", "earn")):
            parses(line, line.partition("kith ")[2])


def commands_of_the_manual():
    """Each command in a code block is known, with its flags and the number of its arguments."""
    count = 0
    for page in [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]:
        text = page.read_text().replace("\\\n", " ") if page.name != "commands.md" else ""
        for line in re.findall(r"^ {4,}(?:\$ )?(?:sudo )?kith ([a-z-].*)", text, re.M):
            if not {"plot", "earn", "help", "--help", "--version", "-h"} & set(line.split()):
                parses(f"{page.name}: kith {line}", line)
                count += 1
    if count < 200:
        FAILURES.append(f"only {count} commands were found in the manual")


def commands_in_prose():
    """Each command in a sentence or a table is known, with its flags. It may lack arguments."""
    pages = [ROOT / "README.md", *(page for page in (ROOT / "docs").rglob("*.md") if page.name not in ("commands.md", "protocol.md"))]
    for span in sorted({span for page in pages for span in re.findall(r"`kith ([a-z-][^`]*)`", " ".join(page.read_text().split()))}):
        words = shlex.split(re.split(r" (?:[<>|#]|\\\||&&|2>|-- |\.\.\.)|;", span)[0].replace("[", "").replace("]", ""))
        if not {"plot", "report", "earn", "help", "--help", "--version", "-h"} & set(words):
            error = kith(*words, "-o", "csv")[2]
            if not re.search("-o csv is for| needs |a command is missing", error):
                FAILURES.append(f"kith {span}: {error}")


def generated_pages():
    for page, words in (("commands", ["manual", "markdown"]), ("service-keys", ["schema", "markdown"])):
        if kith(*words)[1] != (ROOT / f"docs/reference/{page}.md").read_text():
            FAILURES.append(f"run: kith {' '.join(words)} > docs/reference/{page}.md")
    daemon = subprocess.run([KITH + "d", "--markdown"], stdout=subprocess.PIPE, text=True, timeout=60, check=True)
    if daemon.stdout != (ROOT / "docs/reference/kithd.md").read_text():
        FAILURES.append("run: kithd --markdown > docs/reference/kithd.md")


def errors_as_json(folder):
    """With -o json each line of stderr is an object, whatever went wrong."""
    bad = os.path.join(folder, "bad.yaml")
    with open(bad, "w", encoding="utf-8") as f:
        f.write("service: x\ncuont: 2\n")
    for args, words in ((["membes"], "did you mean 'members'?"), (["members"], "no kithd is running here"),
                        (["validate", bad], "cuont"), (["apply", bad + "\x01"], "there is no file")):
        status, out, err = kith("-o", "json", *args)
        try:
            said = [json.loads(line) for line in err.splitlines()]
        except ValueError:
            said = []
        if status == 0 or out or not any(words in one.get("error", "") for one in said):
            FAILURES.append(f"-o json {args}: {status} {out!r} {err!r}")


def unread_output():
    """`kith ... | head`: who reads has had enough, and that is no error."""
    reading, writing = os.pipe()
    os.close(reading)
    done = subprocess.run([KITH, "--help"], stdout=writing, stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    os.close(writing)
    expect("a closed pipe", 141, "", (done.returncode, "", ""))
    if done.stderr:
        FAILURES.append(f"a closed pipe is complained of: {done.stderr}")


def nobody_there():
    expect("no socket", 1, "no kithd is running here", kith("members"))
    expect("no listener", 1, "nothing listens", kith("--insecure", "-a", "127.0.0.1:1", "members"))
    expect("no key", 1, "requires a key", kith("-a", "127.0.0.1:1", "--dir", "/nonexistent", "members"))
    expect("no file", 1, "there is no lookup file", kith("lookup", "api", "--lookup", "/nonexistent"))
    expect("no file to watch", 1, "there is no lookup file",
           kith("watch", "service", "api", "--lookup", "/nonexistent", "--timeout", "100ms"))
    expect("no address", 1, "is not an address", kith("-a", "a b", "members"))


def service_files(folder):
    good = os.path.join(folder, "good.yaml")
    bad = os.path.join(folder, "bad.yaml")
    with open(good, "w", encoding="utf-8") as file:
        file.write("service: a\nrun: {exec: [sleep, '1']}\n---\nservice: b\nrun: {exec: [sleep, '1']}\nneeds: [a]\n")
    with open(bad, "w", encoding="utf-8") as file:
        file.write("service: a\nrun: {exec: [sleep, '1']}\nneds: [b]\n")
    expect("validate", 0, "2 services, no errors: a, b", kith("validate", good))
    expect("validate -", 0, "1 service, no errors: a", kith("validate", "-", stdin="service: a\nrun: {exec: [x]}\n"))
    checked = kith("validate", good, "-o", "json")
    if json.loads(checked[1] or "{}") != {"file": good, "services": ["a", "b"]}:
        FAILURES.append(f"validate -o json: {checked}")
    expect("validate -o yaml", 0, 'services:\n', kith("validate", good, "-o", "yaml"))
    expect("validate bad", 1, "bad.yaml:3:1", kith("validate", bad))
    expect("apply bad", 1, "nothing was applied", kith("apply", bad))
    expect("validate nothing", 1, "there is no file", kith("validate", os.path.join(folder, "none.yaml")))


def mode(path):
    return os.stat(path).st_mode & 0o777


def the_folder(folder):
    env = {"KITH_DIR": os.path.join(folder, "operator")}
    keys = os.path.join(env["KITH_DIR"], "cluster.keys")
    token = os.path.join(folder, "token")
    expect("token new without a cluster", 1, "kith cluster init", kith("token", "new", env=env))
    status, out, err = kith("cluster", "init", "-o", "json", env=env)
    expect("cluster init", 0, json.loads(out or "{}").get("cluster", "no cluster"), (status, out, err))
    if mode(keys) != 0o600 or mode(os.path.join(env["KITH_DIR"], "operator.key")) != 0o600 or mode(env["KITH_DIR"]) != 0o700:
        FAILURES.append("the operator's folder can be read by others")
    with open(keys, encoding="utf-8") as file:
        before = file.read()
    expect("cluster init again", 1, "--force", kith("cluster", "init", env=env))
    with open(keys, encoding="utf-8") as file:
        if file.read() != before:
            FAILURES.append("a second cluster init changed the keys")
    expect("token new", 0, "BEGIN KITH TOKEN", kith("token", "new", "--seed", "10.0.0.1", env=env))
    expect("token new --founder", 0, "founding node", kith("token", "new", "--founder", env=env))
    made = json.loads(kith("token", "new", "--founder", "-o", "json", env=env)[1] or "{}")
    if (made.get("kind"), made.get("founder"), "BEGIN KITH TOKEN" in made.get("token", "")) != ("node", True, True):
        FAILURES.append(f"token new -o json: {made}")
    written = json.loads(kith("token", "new", "--out", token, "-o", "json", env=env)[1] or "{}")
    if (written.get("file"), "token" in written) != (token, False):
        FAILURES.append(f"token new --out -o json: {written}")
    os.unlink(token)
    expect("a strange kind", 2, "node, operator or client", kith("token", "new", "--kind", "king", env=env))
    expect("a founding client", 2, "requires --kind node", kith("token", "new", "--founder", "--kind", "client", env=env))
    expect("token new --out", 0, "wrote", kith("token", "new", "--kind", "operator", "--out", token, env=env))
    if mode(token) != 0o600:
        FAILURES.append("the token can be read by others")
    expect("key new", 0, "operator.key", kith("key", "new", token, "--dir", os.path.join(folder, "ada")))
    expect("key new again", 1, "--force", kith("key", "new", token, "--dir", os.path.join(folder, "ada")))
    expect("key of nothing", 1, "not a token file", kith("key", "new", keys, "--dir", os.path.join(folder, "bob")))
    kith("token", "new", "--out", token, "--force", env=env)
    expect("key of a host", 1, "kithd", kith("key", "new", token, "--dir", os.path.join(folder, "bob")))


def main():
    with tempfile.TemporaryDirectory() as folder:
        mistakes()
        pages = help_texts()
        aliases(pages)
        released_names_work(pages)
        hidden_names(pages)
        completion(pages)
        examples(pages)
        commands_of_the_manual()
        commands_in_prose()
        generated_pages()
        unread_output()
        nobody_there()
        service_files(folder)
        errors_as_json(folder)
        the_folder(folder)
    print("\n".join(FAILURES) or "ok")
    sys.exit(1 if FAILURES else 0)


main()
