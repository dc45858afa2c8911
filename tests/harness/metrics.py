"""Reads the text format of Prometheus."""
import re

from . import require


class Page:
    """The samples of one scrape."""

    def __init__(self, text):
        self.text = text
        self.samples = [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
                        for name, labels, value in re.findall(r"^(\w+)(\{.*\})? (\S+)$", text, re.M)]

    def values(self, metric, **wanted):
        return [value for name, labels, value in self.samples if name == metric and wanted.items() <= labels.items()]

    def sum(self, metric, **labels):
        values = self.values(metric, **labels)
        require(values, f"there is no {metric} {labels}")
        return sum(values)

    def expect(self, metric, expected, **labels):
        require((value := self.sum(metric, **labels)) == expected, f"{metric} {labels} is {value}, not {expected}")
