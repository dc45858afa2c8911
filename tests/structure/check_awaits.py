#!/usr/bin/env python3
"""Checks that each statement with `co_await` has a form that g++ 12 compiles correctly: base/task.h says why.

Usage: check_awaits.py SOURCE_ROOT

The check reads text, so it knows a function only by its name.
"""
import functools
import pathlib
import re
import sys
from collections.abc import Iterator, Mapping, Set

COMMENT_OR_LITERAL = re.compile(r'R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'|//[^\n]*|/\*.*?\*/',
                                re.DOTALL)
# Only an `if`, and then `co_return` or the target of an assignment, may stand before the keyword.
BEFORE = re.compile(r"\s*(?:if \((?P<condition>.*)\)\s)?\s*(?:co_return|[\w:<>.\s]+=)?\s*", re.DOTALL)
# A capital letter begins the name of a type, and so a temporary that may be an aggregate.
MAKES_AGGREGATE = r"\{|\b[A-Z]\w*(?:<.*>)?\("
FORBIDDEN = re.compile(MAKES_AGGREGATE + r"|[}\[?]|&&|\|\||\b(?:and|or|co_await)\b")
BAD_DEFAULT = re.compile(rf"(?<![=!<>])=(?!=).*(?:{MAKES_AGGREGATE}|>\()", re.DOTALL)
# A function, or a variable that holds a lambda, up to its parameters.
DECLARED = re.compile(r"(\w+)(?: = \[[^\]]*\])?\(")
INCLUDE = re.compile(r'^#include ["<](.+)[">]', re.MULTILINE)

# Each has a form that the check must refuse.
BAD_STATEMENTS = (
    "co_await take({.owner = owner});",
    "const int n = co_await take(Options{owner});",
    "co_await take(Options(owner, 1));",
    "co_await take([owner] {});",
    "co_await nested<void()>();",
    "co_await lambda();",
    "x = a ? b :\n      co_await take(a);",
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
Task<int> nested(Function<void(Function<void()>)> resume, std::pair<A, B> pair =
                     std::pair<A, B>());
Task<int> take(A a, int number = 1);
Task<int> good() {
  const auto lambda = [](Options options = make({.a = 1})) -> Task<> { co_return; };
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


def end_of_parentheses(text: str, position: int) -> int | None:
    """The place of the first `)` from `position` on that closes an earlier `(`."""
    depth = 0
    for parenthesis in re.compile("[()]").finditer(text, position):
        depth += 1 if parenthesis[0] == "(" else -1
        if depth < 0:
            return parenthesis.start()
    return None


def is_balanced(text: str) -> bool:
    return end_of_parentheses(f"{text})", 0) == len(text)


def names_with_bad_defaults(code: str) -> set[str]:
    """A call has no `=` in its arguments, except in a lambda or in braces."""
    lists = ((found[1], code[found.end():end_of_parentheses(code, found.end())]) for found in DECLARED.finditer(code))
    return {name for name, parameters in lists
            if (default := BAD_DEFAULT.search(parameters)) and "{" not in parameters[:default.start()]
            and name not in {"if", "for", "while", "switch"}}


def start_of_statement(code: str, position: int) -> int:
    """A statement begins after a line that ends another statement, or that opens or closes a block."""
    return max(code.rfind(end, 0, position) + len(end) for end in (";\n", "{\n", "}\n"))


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
        elif names := with_defaults & set(re.findall(r"(\w+)[(<]", awaited)):
            yield line, f"a default argument of {min(names)} may be an aggregate. Call it in another statement"


def faults_of_this_check() -> list[str]:
    good = code_of(GOOD_CODE)
    with_defaults = names_with_bad_defaults(good)
    return [*(f"the check refuses good code: {fault}" for _, fault in faults_of(good, with_defaults)),
            *(f"the check accepts {statement}" for statement in BAD_STATEMENTS
              if not list(faults_of(f"{{\n  {statement}\n}}\n", with_defaults)))]


def with_includes(path: str, texts: Mapping[str, str]) -> list[str]:
    """The file, and all of the project's headers that it may see."""
    found = [path]
    for file in found:
        endings = tuple(f"/{name}" for name in INCLUDE.findall(texts[file]))
        found.extend([other for other in texts if other.endswith(endings) and other not in found])
    return found


def main() -> int:
    texts = {str(path): path.read_text(encoding="utf-8") for folder in ("libdht", "apps")
             for path in sorted(pathlib.Path(sys.argv[1], folder).rglob("*")) if path.suffix in {".cc", ".h"}}
    bad_defaults_in = functools.cache(lambda path: names_with_bad_defaults(code_of(texts[path])))
    awaiting = [path for path, text in texts.items() if "co_await" in text and "co_await" in code_of(text)]
    errors = faults_of_this_check()
    for path in awaiting:
        with_defaults = {name for file in with_includes(path, texts) for name in bad_defaults_in(file)}
        errors += [f"{path}:{line}: {fault}" for line, fault in faults_of(code_of(texts[path]), with_defaults)]
    if not awaiting:
        errors.append("found no co_await")
    print("\n".join(errors))
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
