"""Finds wrong answers in what clients and the monitor have recorded. No I/O.

Each check takes the operations of one key, and returns a list of error messages. Refused operations are not recorded.
"""
import bisect
import collections
import itertools
import math
from typing import NamedTuple

# The end of a write whose outcome is unknown: such a write may take effect at any later time, or never.
UNKNOWN = math.inf


class Operation(NamedTuple):
    begin_s: float
    end_s: float
    is_write: bool
    value: object


def until(operations, time_s):
    """The history as it was known at `time_s`."""
    return [operation if operation.end_s <= time_s else operation._replace(end_s=UNKNOWN)
            for operation in operations
            if operation.end_s <= time_s or (operation.is_write and operation.begin_s <= time_s)]


def check_succession(operations):
    """Checks that the values can have followed each other, and that none has returned after it was replaced.

    These are the zones of Gibbons and Korach. A value holds at least from the first end to the last begin of its
    operations. If all its operations overlap instead, the value holds at some instant of the overlap.
    """
    first_end_s = collections.defaultdict(lambda: math.inf)
    last_begin_s = collections.defaultdict(lambda: -math.inf)
    for begin_s, end_s, _, value in operations:
        first_end_s[value] = min(first_end_s[value], end_s)
        last_begin_s[value] = max(last_begin_s[value], begin_s)

    errors = []
    holder, held_until_s = None, -math.inf
    spans = sorted((value for value in first_end_s if first_end_s[value] < last_begin_s[value]), key=first_end_s.get)
    for value in spans:
        if first_end_s[value] < held_until_s:
            errors.append(f"{holder} was seen at {held_until_s:.3f} s, after {value} had replaced it")
        if last_begin_s[value] > held_until_s:
            holder, held_until_s = value, last_begin_s[value]
    for value in first_end_s.keys() - set(spans):
        earlier = bisect.bisect_left(spans, last_begin_s[value], key=first_end_s.get)
        if earlier and first_end_s[value] < last_begin_s[holder := spans[earlier - 1]]:
            errors.append(f"{holder} was seen at {last_begin_s[holder]:.3f} s, after {value} had replaced it")
    return errors


def check_register(operations):
    """Checks that reads and writes are linearizable. Written values are unique, and None stands for an absent key."""
    operations = [Operation(-math.inf, -math.inf, True, None), *operations]
    written_s = {operation.value: operation.begin_s for operation in operations if operation.is_write}
    errors = [f"{read.value} was read at {read.end_s:.3f} s, but not written before" for read in operations
              if not read.is_write and written_s.get(read.value, math.inf) > read.end_s]
    return errors + check_succession(operations)


def check_growth(operations):
    """Checks that each write yields a new, greater number than all earlier operations, and no read a smaller one."""
    answered = sorted((operation for operation in operations if operation.end_s != UNKNOWN), key=lambda o: o.end_s)
    greatest = list(itertools.accumulate((operation.value for operation in answered), max))
    errors = []
    for operation in answered:
        earlier = bisect.bisect_left(answered, operation.begin_s, key=lambda o: o.end_s)
        if earlier and operation.value < greatest[earlier - 1] + operation.is_write:
            errors.append(f"{operation.value} at {operation.end_s:.3f} s follows {greatest[earlier - 1]}")
    counts = collections.Counter(operation.value for operation in answered if operation.is_write)
    return errors + [f"{value} was given out {count} times" for value, count in counts.items() if count > 1]


def check_counter(operations):
    """Checks that each increment counts once, or at most once if its outcome is unknown. Its value is the sum."""
    begins_s = sorted(operation.begin_s for operation in operations if operation.is_write)
    errors = check_growth(operations)
    for _, end_s, is_write, value in operations:
        sent = bisect.bisect_right(begins_s, end_s)
        if end_s != UNKNOWN and not is_write <= value <= sent:
            errors.append(f"the sum is {value} at {end_s:.3f} s, after {sent} increments")
    return errors


def check_group(check, operations):
    """Checks keys that each transaction changes alike: they must act as one key that passes `check`.

    So the transactions are strictly serializable. A value is the set of the values that the operation's keys had.
    """
    torn = [f"the keys had the values {sorted(map(str, value))} at {end_s:.3f} s"
            for _, end_s, _, value in operations if end_s != UNKNOWN and len(value) != 1]
    return torn or check([operation._replace(value=next(iter(operation.value), None)) for operation in operations])
