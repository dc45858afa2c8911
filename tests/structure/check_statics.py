#!/usr/bin/env python3
"""Checks that no static or thread-local variable of the libraries has a destructor: base/no_destructor.h says why.

Usage: check_statics.py SOURCE_ROOT

Such a variable must be constexpr, a NoDestructor, a pointer, or of a type that is listed here.
"""
import pathlib
import re
import sys

WITHOUT_DESTRUCTOR = {"bool", "char", "int", "unsigned", "std::atomic<unsigned>", "asio::execution_context::id", "Api",
                      "CommandIndex", "ForkGuard", "SeededHash", "llhttp_settings_t", "::locale_t"}
# A variable at namespace scope begins in the first column.
VARIABLE = re.compile(r"^(?: *(?:\[\[\w+\]\] )?(?=static |thread_local )|(?=\w))"
                      r"(?P<type>[\w:<>,*& \[\]]+) (?P<name>[\w:]+)(?:\[\w*\])?"
                      r"(?: =|\{|;|\((?:\[|\d|\"))", re.MULTILINE)
NO_VARIABLE = re.compile(r"\b(constexpr|class|struct|enum|union|using|namespace|template|concept|typedef)\b")
QUALIFIER = re.compile(r"\b(static|thread_local|inline|constinit|const|extern)\b|(dht::)?base::")
RAW_STRING = re.compile(r'R"(\w*)\(.*?\)\1"', re.DOTALL)


def may_have_destructor(variable):
    kind = QUALIFIER.sub("", variable["type"]).strip()
    return not (NO_VARIABLE.search(kind) or kind in WITHOUT_DESTRUCTOR or kind.startswith("NoDestructor") or
                kind.endswith("*"))


def main():
    sources = [path for path in pathlib.Path(sys.argv[1], "libdht").rglob("*") if path.suffix in {".cc", ".h"}]
    variables = [(path, variable) for path in sorted(sources)
                 for variable in VARIABLE.finditer(RAW_STRING.sub("", path.read_text(encoding="utf-8")))]
    errors = [f"{path}: {variable['name']} may have a destructor" for path, variable in variables
              if may_have_destructor(variable)]
    if not any("NoDestructor" in variable["type"] for _, variable in variables):
        errors.append("found no NoDestructor")
    print("\n".join(errors))
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
