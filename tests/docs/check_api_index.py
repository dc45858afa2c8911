"""Checks that libdht/doc/reference/api.md links to every public header. check_pages.py finds links to removed ones.

Usage: check_api_index.py SOURCE_ROOT
"""
import pathlib
import sys

from check_pages import links_of


def main() -> None:
    library = pathlib.Path(sys.argv[1]).resolve() / "libdht"
    headers = {header for header in library.glob("**/include/dht/**/*.h") if header.parent.name != "detail"}
    missing = headers - {file for file, _ in links_of(library / "doc/reference/api.md")}
    for header in sorted(missing):
        print(f"libdht/doc/reference/api.md: add a row for {header.relative_to(library.parent)}")
    print(f"{len(headers)} public headers, {len(missing)} missing")
    sys.exit(1 if missing or not headers else 0)


if __name__ == "__main__":
    main()
