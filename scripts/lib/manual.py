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
VARYING = re.compile("|".join([
    r"\b[0-9A-HJKMNP-TV-Z]{26}\b",  # an ID
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",  # a token's accessor
    r"\b(?=[a-f]*\d)[0-9a-f]{6,}\b|\b[a-f]{12,}\b",  # a digest
    r"\b\d{4}-\d\d-\d\d(?:[ T]\d\d:\d\d(?::[\d.]+)?Z?)?|\b\d\d:\d\d:[\d.]+",  # a time
    r"\b(?:[\d.]+ ?(?:ms|s|min|m|h|d))+\b",  # a duration
    r"\b[\d.]+ ?(?:[KMGT]iB|[kMG]?B|bytes)\b",  # a size
    r"\b[\d.]+ %",  # a measured share
    r"(?<=\.old-)\w+",  # a replaced volume
    r"(?<=--rehearsal-)\w+",  # the stack of a rehearsal
    r"(?<=\bKith )\d\S+",  # a version
    r"(?<=\bon )[a-f]\b"]))  # the host that the scheduler has chosen
HOST_NAMES = "host names"  # in `varying`: any host may stand in for another, in every line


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


def mask_cells(lines: list[str], varying: tuple[str, ...]) -> list[list[str]]:
    """The cells of each line, with * for what differs between runs. A line of text is one cell."""
    titles: list[str] = []
    masked = []
    for line in lines:
        cells = re.split(r" {2,}", line.strip())
        if len(cells) > 1 and all(cell.isupper() for cell in cells):
            titles = cells
        elif len(cells) == len(titles):
            cells = ["*" if title in ("HOSTS", *varying) else cell for title, cell in zip(titles, cells, strict=True)]
        if HOST_NAMES in varying:
            cells = [re.sub(r"\b[a-f]\b", "*", cell) for cell in cells]
        masked.append([VARYING.sub("*", cell) for cell in cells])
    return masked


def output_differences(shown: list[str], printed: str, varying: tuple[str, ...] = ()) -> list[str]:
    """The lines that a page shows and the output lacks. `...` marks an omission.

    Columns in `varying` may have any value, and so may HOSTS, which the scheduler decides."""
    found = [["..."], *mask_cells(printed.splitlines(), varying)]
    return [line for line, cells in zip(shown, mask_cells(shown, varying), strict=True) if cells not in found]
