#!/usr/bin/python3
"""Compares redis-server and three dhtd nodes on collections that are stored flat, as trees, and as deep trees.

Random commands let the collections grow and shrink. They run alone, in MULTI and in scripts. Lists and streams
are also compared on a single node.
"""
import argparse

from compare_answers import NODE_OPTIONS, Comparison
from harness import require
from harness.nodes import Servers
from random_commands import random_collection_cases, random_sequence_cases

# The limit of a value, and the elements with which each collection begins. A collection becomes a tree at 8 KiB or at
# that limit, and its leaves have a quarter of that.
SIZES = ((100_000, 300), (100_000, 1500), (256, 10), (256, 1500))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cases", type=int, default=6, help="for each size, of about 100 commands each")
    options = parser.parse_args()
    differences = answers = 0
    for limit, elements in SIZES:
        with Servers(options.dhtd) as servers:
            nodes = servers.start_cluster(3, *NODE_OPTIONS, f"--max-value-bytes={limit}")
            single = servers.start_node(*NODE_OPTIONS, f"--max-value-bytes={limit}")
            redis = servers.start_redis()
            collections = random_collection_cases(options.seed, options.cases, elements)
            sequences = random_sequence_cases(options.seed, 2 * options.cases // 3, elements)
            half = len(sequences) // 2
            for targets, cases in ((nodes, collections + sequences[half:]), ([single] * 2, sequences[:half])):
                comparison = Comparison(redis, targets)
                for number, case in enumerate(cases):
                    comparison.compare_cases([case], 2 + number % 2)
                differences += len(comparison.differences)
                answers += comparison.answers
    require(not differences, f"{differences} differences between Redis and dhtd")
    print(f"{answers} answers are as expected.")


if __name__ == "__main__":
    main()
