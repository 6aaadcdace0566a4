"""Follows one page of the manual. Its commands run in their order, each exactly once, and must exit with status 0.

A scenario prepares what the page assumes, and names only the commands that need more than that. The others run on the way."""
import json
import os
import re
import time

import manual
from cluster import Failed, wait

SCENARIOS = {}


def scenario(path, servers=3, setup=True):
    """With `setup`, the hosts a, b and c are a cluster already. `PATH#TITLE` follows only that section of the page."""
    def register(function):
        SCENARIOS[path] = (function, servers, setup)
        return function
    return register


class Page:
    def __init__(self, lab, path):
        path, _, title = path.partition("#")
        text = (manual.ROOT / path).read_text()
        self.lab, self.text = lab, manual.section(text, title) if title else text
        self.pending = manual.commands(self.text)
        self.terminal, self.prompts = lab.me, {}
        self.replacements = {"h1": "a", "h2": "b"}  # for placeholders, and for the names and addresses of examples
        self.varying = ()  # for all commands of the page
        self.count, self.delegated = 0, []

    def replaced(self, text):
        for old, new in self.replacements.items():
            text = re.sub(r"(?<![\w-])%s(?![\w-])" % re.escape(old), lambda _, new=new: new, text)
        return text

    def block(self, part):
        found = [block for block in manual.blocks(self.text) if part in block]
        if not found:
            raise Failed("no code block has %r" % part)
        return self.replaced(found[0])

    def save(self, name, part):
        """Saves the first code block that has this part."""
        self.terminal.write(name, self.block(part))

    def do(self, text, stdin="", status=0):
        """A command of the test's own."""
        return self.terminal.do(text, stdin, status)

    def query(self, words):
        return json.loads(self.do("kith -o json %s 2> /dev/null" % words))

    def apply(self, text):
        self.terminal.write("/tmp/service.yaml", text)
        self.do("kith apply /tmp/service.yaml --wait")

    def await_output(self, text, part, seconds=90):
        return self.execute(manual.Command(text), shows=part, retry_s=seconds)

    def execute(self, command, on=None, stdin="", status=0, shows="", varying=(), retry_s=0):
        terminal, text = on or self.prompts.get(command.prompt, self.terminal), self.replaced(command.text)

        def attempt():
            output = terminal.do(text, stdin, status)
            if shows not in output:
                raise Failed("`%s` has not printed %r:\n%s" % (text, shows, output))
            if command.output and (missing := manual.output_differences(command.output, output, varying + self.varying)):
                raise Failed("`%s` has not printed %r:\n%s" % (text, missing, output))
            return [output]

        began = time.monotonic()
        [output] = wait("a command to succeed", attempt, retry_s, 0.5) if retry_s else attempt()
        if os.environ.get("KITH_VERBOSE"):
            print("$ %s    (%.1f s)\n%s" % (text, time.monotonic() - began, output), end="", flush=True)
        return output

    def until(self, start):
        """Runs the commands before the next one that starts so. None: all that are left."""
        if start is not None and not any(command.text.startswith(start) for command in self.pending):
            raise Failed("no further command starts with %r" % start)
        while self.pending and (start is None or not self.pending[0].text.startswith(start)):
            self.execute(self.take(""))

    def take(self, start):
        self.until(start)
        self.count += 1
        return self.pending.pop(0)

    def run(self, start, **options):
        """`shows`: a part of its output. `retry_s`: for what takes a while to be true. `varying`: columns of the output."""
        return self.execute(self.take(start), **options)

    def start(self, start, on=None):
        """For a command that runs until it is interrupted."""
        command = self.take(start)
        return (on or self.prompts.get(command.prompt, self.terminal)).start(self.replaced(command.text))

    def inline(self, text, **options):
        """A command of the prose, or of a table."""
        if "`%s`" % text not in self.text:
            raise Failed("the page does not have `%s`" % text)
        return self.execute(manual.Command(text), **options)

    def delegate(self, start, test):
        """For a command that cannot run in this lab, and that another test runs."""
        if not (manual.ROOT / test).exists():
            raise Failed("%s does not exist" % test)
        self.delegated.append(self.take(start).text)
        self.count -= 1
