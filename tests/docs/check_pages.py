"""Checks the README, the changelog and the manual: their length, their links, and their C++ code.

Usage: check_pages.py SOURCE_ROOT

Each block of C++ must be part of a file in examples/ or tests/docs/, which CI compiles and runs. A line `// ...` stands
for omitted lines. A page that a source names must exist.
Links to other sites are not followed. The pages for users describe the current release, so among them only
upgrades.md may name an older one.
"""
import pathlib
import re
import sys
from collections.abc import Iterator

MOST_LINES = 500
MOST_README_LINES = 150
MAY_NAME_OLD_RELEASES = ("upgrades.md",)
USER_FOLDERS = ("guide", "runbooks", "reference")
FENCED = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)


def prose_of(page):
    return FENCED.sub("", page.read_text(encoding="utf-8"))


def anchors_of(page):
    """The anchors that GitHub makes from the headings."""
    headings = re.findall(r"^#+ (.*)", prose_of(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links_of(page):
    """Yields the file and the anchor of each link."""
    prose = re.sub(r"`[^`\n]*`", "", prose_of(page))
    for link in re.findall(r'(?m)(?:\]\(|src="|^\[[^\]\n]+\]: )([^)"\s]+)', prose):
        if not re.match(r"\w+:", link):
            path, _, anchor = link.partition("#")
            yield (page.parent / path).resolve() if path else page, anchor


def plain(code):
    """The code without indentation. Examples listen on port 0, so that they can run at the same time."""
    lines = "\n".join(line.strip() for line in code.strip().splitlines())
    return re.sub(r"(localhost:|\.port = )\d+", r"\g<1>0", lines)


def is_in(block, example):
    parts = (re.escape(part.strip()) for part in re.split(r"(?m)^// \.\.\.$", plain(block)))
    return re.search(".*".join(parts), example, re.DOTALL) is not None


def wrong_ratios(text):
    """The rows whose median ratio lies outside of its quartiles."""
    for row, *numbers in re.findall(r"(?m)^(\|.* ([\d.]+) \(([\d.]+) to ([\d.]+)\) \|.*)", text):
        ratio, lower, upper = map(float, numbers)
        if not lower <= ratio <= upper:
            yield row


def faults_of(page, examples, most_lines):
    text = page.read_text(encoding="utf-8")
    if text.count("\n") > most_lines:
        yield f"it has more than {most_lines} lines"
    for row in wrong_ratios(text):
        yield f"this ratio contradicts its quartiles: {row}"
    for file, anchor in links_of(page):
        if not file.exists():
            yield f"it links to {file}, which does not exist"
        elif anchor and anchor not in anchors_of(file):
            yield f"it links to #{anchor}, which is no heading of {file.name}"
    for language, block in FENCED.findall(text):
        if language == "cpp" and not any(is_in(block, example) for example in examples):
            yield f"this code is in no file of examples/ or tests/docs/:\n{block}"


def old_releases(root: pathlib.Path) -> set[str]:
    """The minor releases in the changelog, such as "0.2", before that of meson.build."""
    released = re.findall(r"(?m)^## (\d+\.\d+)\.\d", (root / "CHANGELOG.md").read_text(encoding="utf-8"))
    current = re.findall(r"\bversion *: *'(\d+\.\d+)\.", (root / "meson.build").read_text(encoding="utf-8"))[0]
    return set(released[released.index(current) + 1:]) - {current}


def releases_named(page: pathlib.Path) -> set[str]:
    """The minor releases that a page names, as in "0.2.0" or "release 0.2". "0.2 s" and "10.0.2.0" name none."""
    text = page.read_text(encoding="utf-8")
    return {*re.findall(r"(?<![\d.])(\d+\.\d+)\.\d+(?!\.?\d)", text),
            *re.findall(r"(?i)\b(?:release|version)s?\s+(\d+\.\d+)", text)}


def missing_pages(root: pathlib.Path, pages: list[pathlib.Path]) -> Iterator[tuple[pathlib.Path, str]]:
    """Checks the pages that messages, alerts, headers and the package name, and a quoted heading before a name."""
    for source in sorted(file for folder in ("libdht", "apps", "examples") for file in (root / folder).rglob("*")):
        if not source.is_file() or source.suffix == ".md":
            continue
        text = re.sub(r'"\n *"', "", source.read_text(encoding="utf-8", errors="replace")).replace('\\"', '"')
        for heading, name in re.findall(r'(?:"([\w ]+)" in (?:the manual \()?)?\b(\w[\w/.]*\.md)\b', text):
            found = [page for page in pages if page.as_posix().endswith("/" + name)]
            if not any("# " + heading in page.read_text(encoding="utf-8") for page in found):
                yield source, f'it names {name}, which ' + (f'has no heading "{heading}"' if found else "is no page")


def unlisted_examples(folder: pathlib.Path) -> Iterator[tuple[pathlib.Path, str]]:
    listed = {file for file, _ in links_of(folder / "README.md")}
    for file in sorted(folder.glob("*/*.*")):
        if file not in listed and not file.stem.endswith("_test"):
            yield file, "the index of the examples does not list it"


def main():
    root = pathlib.Path(sys.argv[1]).resolve()
    index = root / "libdht/doc/README.md"
    manual = sorted(index.parent.rglob("*.md"))
    examples = [plain(file.read_text(encoding="utf-8")) for pattern in ("*.cc", "*.h")
                for folder in ("examples", "tests/docs") for file in (root / folder).rglob(pattern)]
    limits = {root / "README.md": MOST_README_LINES, root / "CHANGELOG.md": sys.maxsize}
    limits |= dict.fromkeys([*manual, *(root / "tests/bench").glob("*.md"), root / "examples/README.md"], MOST_LINES)
    faults = [(page, fault) for page, most in limits.items() for fault in faults_of(page, examples, most)]
    listed = {file for page in (index, index.parent / "internals/README.md") for file, _ in links_of(page)} | {index}
    faults += [(page, "the index does not list it") for page in manual if page not in listed]
    faults += [*missing_pages(root, list(limits)), *unlisted_examples(root / "examples")]
    old = old_releases(root)
    for_users = [root / "README.md", index, *(page for page in manual if page.parent.name in USER_FOLDERS)]
    faults += [(page, f"it names the old release {release}: move this fact to CHANGELOG.md")
               for page in for_users if page.name not in MAY_NAME_OLD_RELEASES
               for release in sorted(releases_named(page) & old)]
    for page, fault in faults:
        print(f"{page.relative_to(root)}: {fault}")
    print(f"{len(limits)} pages, {len(faults)} faults")
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
