#!/usr/bin/env python3
"""Checks that each public class XDecorator overrides every virtual function of the interface X.

Usage: check_decorators.py SOURCE_ROOT

The compiler does not notice a missing override, because a new virtual function always has a default.
"""
import collections
import pathlib
import re
import sys

CLASS = re.compile(r"^class (\w+)[^;{]*\{(.*?)^\};", re.MULTILINE | re.DOTALL)
VIRTUAL = re.compile(r"^  (?:\[\[\w+\]\] )?virtual [^;{~]*?(\w+)\(", re.MULTILINE)
OVERRIDE = re.compile(r"(\w+)\([^;{}]*\boverride\b")


def main():
    headers = sorted(pathlib.Path(sys.argv[1]).glob("libdht/**/include/dht/**/*.h"))
    code = re.sub(r"//.*", "", "".join(header.read_text(encoding="utf-8") for header in headers))
    classes = dict(CLASS.findall(code))
    decorators = [name for name in classes if name.endswith("Decorator")]
    errors = [] if decorators else ["found no decorator"]
    for decorator in decorators:
        interface = decorator.removesuffix("Decorator")
        virtuals = collections.Counter(VIRTUAL.findall(classes.get(interface, "")))  # overloads share a name
        if not virtuals:
            errors.append(f"found no virtual function of {interface}")
        missing = virtuals - collections.Counter(OVERRIDE.findall(classes[decorator]))
        errors += [f"{decorator} does not override {interface}::{name}" for name in missing]
        print(f"{interface}: {sum(virtuals.values())} virtual functions")
    sys.exit("\n".join(errors) or None)


main()
