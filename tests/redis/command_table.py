"""Reads commands.txt, blocking.txt and scripts.txt. Their heads describe the formats."""
import dataclasses
import re

_WORD = re.compile(r'"((?:\\.|[^"\\])*)"(?:\*(\d+))?|(\S+)')
_CONNECTION = re.compile(r"(?:(\d):)?(.*)", re.DOTALL)
_CHOICE = re.compile(r"<([^<>]*)>")


@dataclasses.dataclass(frozen=True)
class Step:
    """A command, the connection that sends it, and the marker that says how the answers are compared."""
    text: str
    words: list
    connection: int
    marker: str
    beginning: bytes


@dataclasses.dataclass(frozen=True)
class Case:
    """Steps that belong together. Only the first difference is reported, because the others may follow from it."""
    origin: str
    steps: list


def parse_case(origin, text):
    return Case(origin, [_parse_step(step.strip()) for step in text.split(";") if step.strip()])


def read_sections(path):
    """A list of cases for each section."""
    sections, choices = [], {}
    for number, line in enumerate(path.read_text(encoding="ascii").splitlines(), 1):
        if line.startswith("=="):
            sections.append([])
        elif definition := re.fullmatch(r"<([\w-]+)> = (.*)", line):
            choices[definition[1]] = definition[2]
        elif line and not line.startswith("#"):
            sections[-1] += [parse_case(f"{path.name}:{number}", text) for text in _expand(line, choices)]
    return sections


def script_case(origin, script):
    """Runs a script on known keys, and then looks at them."""
    before, after = (parse_case(origin, text).steps for text in (
        "DEL {t}b; SET {t}a 10 EX 5000", "MGET {t}a {t}b; TYPE {t}b; TTL {t}a ~near; TTL {t}b ~near"))
    return Case(origin, [*before, Step(script, [b"EVAL", script.encode(), b"2", b"{t}a", b"{t}b"], 0, "equal", b""), *after])


def read_scripts(path):
    lines = enumerate(path.read_text(encoding="ascii").splitlines(), 1)
    return [script_case(f"{path.name}:{number}", line) for number, line in lines if line and not line.startswith("--")]


def _expand(line, choices):
    choice = _CHOICE.search(line)
    if not choice:
        return [line]
    alternatives = choice[1] if "|" in choice[1] else choices[choice[1]]
    return [text for alternative in alternatives.split("|")
            for text in _expand(line[:choice.start()] + alternative + line[choice.end():], choices)]


def _parse_step(text):
    command, _, comparison = text.partition(" ~")
    marker, _, beginning = comparison.partition(" ")
    number, words_text = _CONNECTION.fullmatch(command).groups("1")
    words = [_unescape(quoted or bare) * int(times or 1)
             for quoted, times, bare in _WORD.findall(words_text)]
    return Step(command, words, int(number) - 1, marker or "equal", _unescape(beginning))


def _unescape(text):
    return text.encode().decode("unicode_escape").encode("latin-1")
