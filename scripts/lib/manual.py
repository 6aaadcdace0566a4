"""The code blocks and commands of README.md, getting started and the guides. test/manual runs them."""
import dataclasses
import pathlib
import re
import textwrap

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(r"(?<=\n\n)(?: {4}.*\n(?:\n(?= {4}))?)+")
PROMPT = re.compile(r"(\w*)\$ (.*)", re.S)
# A block that starts with one of these has commands. Any other is a file, or a part of one.
PROGRAM = re.compile(r"(\w*\$|kithd?|kith-ssh|sudo|apt|cat|cd|curl|dig|export|ls|pwgen|restic|rm|rsync|ssh|tar|"
                     r"\{ \w+|(scripts|deploy)/\S+)(\s|$)")


@dataclasses.dataclass
class Command:
    text: str
    prompt: str = ""  # "eu" for `eu$`
    output: list[str] = dataclasses.field(default_factory=list)


def pages() -> list[str]:
    found = [*ROOT.glob("docs/getting-started/*.md"), *ROOT.glob("docs/guides/*/*.md")]
    return ["README.md", *sorted(str(path.relative_to(ROOT)) for path in found)]


def section(text: str, title: str) -> str:
    """The section with this second-level heading. ValueError: the page has none."""
    found = re.search(r"^## %s\n.*?(?=^## |\Z)" % re.escape(title), text, re.M | re.S)
    if not found:
        raise ValueError("there is no section " + title)
    return found[0]


def blocks(text: str) -> list[str]:
    return [textwrap.dedent(block) for block in BLOCK.findall(text)]


def commands(text: str) -> list[Command]:
    """In a block with prompts, the other lines are output. ValueError: a block has a command and does not start with one."""
    found: list[Command] = []
    for block in blocks(text):
        if not PROGRAM.match(block):
            if re.search(r"^(sudo )?kithd? [a-z-]", block, re.M):
                raise ValueError("scripts/lib/manual.py does not know the program of: " + block.partition("\n")[0])
            continue
        for line in filter(None, re.split(r"(?<!\\)\n", block)):
            prompted = PROMPT.match(line)
            if prompted:
                found.append(Command(prompted[2], prompted[1]))
            elif PROMPT.match(block):
                found[-1].output.append(line)
            else:
                found.append(Command(line))
    return found


def table_differences(shown: list[str], printed: str, varying: tuple[str, ...] = ()) -> list[str]:
    """The rows that a page shows and the output lacks. Columns in `varying` may have any value."""
    def cells(line: str) -> list[str]:
        return re.split(r" {2,}", line.strip())

    def fixed(line: str) -> list[str]:
        return ["*" if title in varying else cell for title, cell in zip(cells(shown[0]), cells(line), strict=False)]

    lines = printed.splitlines()
    if cells(shown[0]) not in map(cells, lines):
        return shown[:1]
    return [row for row in shown[1:] if fixed(row) not in map(fixed, lines)]
