#!/usr/bin/env python3
"""Checks that each statement with `co_await` has a form that g++ 12 compiles correctly: base/task.h says why.

Usage: check_awaits.py SOURCE_ROOT

The check reads text, so it knows a function only by its name.
"""
import pathlib
import re
import sys
from collections.abc import Iterator, Set

COMMENT_OR_LITERAL = re.compile(r'R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'|//[^\n]*|/\*.*?\*/',
                                re.DOTALL)
# Only an `if`, and then `co_return` or the target of an assignment, may stand before the keyword.
BEFORE = re.compile(r"\s*(?:if \((?P<condition>.*)\)\s)?\s*(?:co_return|[\w:<>.\s]+=)?\s*", re.DOTALL)
FORBIDDEN = re.compile(r"[{}\[?]|&&|\|\||\bco_await\b")
CALLED = re.compile(r"(\w+)(?:<[\w:<>, ]*>)?\(")
DEFAULT_IN_BRACES = re.compile(r"(\w+)\((?:[^(){};]|\([^(){};]*\))*[^=!<>]= [\w:<>]*\{")

# Each has a form that the check must refuse.
BAD_STATEMENTS = (
    "co_await take({.owner = owner});",
    "const int n = co_await take(Options{owner});",
    "co_await take([owner] {});",
    "co_await with_default();",
    "co_await take(with_default(1));",
    "const int n = a ? co_await take(b) : 0;",
    "co_await (a ? take(b) : take(c));",
    "const Options options{co_await take(a)};",
    "if (co_await take(a)) co_return;",
    "if (a) use(Options{owner}, co_await take(a));",
    "use(co_await take(a));",
    "const bool b = co_await take(a) && co_await take(b);",
)
GOOD_CODE = """
Task<int> with_default(int number = 1, Function<void(int)> done = nullptr, Options options = {});
Task<int> good() {
  co_await take(a, "{?}");  // co_await {
  if (a == Options{}.owner) co_await take(a);
  const std::optional<int> n =
      co_await take<int>(make(a), b->c);
  if (!n) co_return co_await take(a);
}
"""


def code_of(text: str) -> str:
    """Keeps the lines, but no comment and no text of a literal."""
    code = COMMENT_OR_LITERAL.sub(lambda found: "\n" * found[0].count("\n"), text)
    return "".join(line.rstrip() + "\n" for line in code.split("\n"))


def is_balanced(text: str) -> bool:
    depth = 0
    for character in text:
        depth += {"(": 1, ")": -1}.get(character, 0)
        if depth < 0:
            return False
    return depth == 0


def start_of_statement(code: str, position: int) -> int:
    """A statement begins after a line that ends another statement, or that opens or closes a block."""
    return max(code.rfind(end, 0, position) + len(end) for end in (";\n", "{\n", "}\n", ":\n"))


def faults_of(code: str, with_defaults: Set[str]) -> Iterator[tuple[int, str]]:
    """Yields line numbers, each with what is wrong there."""
    for keyword in re.finditer(r"\bco_await\b", code):
        line = code.count("\n", 0, keyword.start()) + 1
        before = BEFORE.fullmatch(code, start_of_statement(code, keyword.start()), keyword.start())
        awaited = code[keyword.end():code.find(";", keyword.end())]
        if not before or not is_balanced(before["condition"] or "") or not is_balanced(awaited):
            yield line, "co_await is part of a larger expression. Assign its result to a variable first"
        elif forbidden := FORBIDDEN.search(awaited):
            yield line, f"the awaited expression has '{forbidden[0]}'. Assign that part to a variable first"
        elif names := with_defaults & set(CALLED.findall(awaited)):
            yield line, f"a function {min(names)} has a default argument in braces. Call it in another statement"


def faults_of_this_check() -> list[str]:
    good = code_of(GOOD_CODE)
    with_defaults = set(DEFAULT_IN_BRACES.findall(good))
    return [*(f"the check refuses good code: {fault}" for _, fault in faults_of(good, with_defaults)),
            *(f"the check accepts {statement}" for statement in BAD_STATEMENTS
              if not list(faults_of(f"{{\n  {statement}\n}}\n", with_defaults)))]


def main() -> int:
    sources = {path: code_of(path.read_text(encoding="utf-8")) for folder in ("libdht", "apps")
               for path in sorted(pathlib.Path(sys.argv[1], folder).rglob("*")) if path.suffix in {".cc", ".h"}}
    in_headers = {name for path, code in sources.items() if path.suffix == ".h"
                  for name in DEFAULT_IN_BRACES.findall(code)}
    awaiting = {path: code for path, code in sources.items() if "co_await" in code}
    errors = faults_of_this_check() + [
        f"{path}:{line}: {fault}" for path, code in awaiting.items()
        for line, fault in faults_of(code, in_headers | set(DEFAULT_IN_BRACES.findall(code)))]
    if not awaiting:
        errors.append("found no co_await")
    print("\n".join(errors))
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
