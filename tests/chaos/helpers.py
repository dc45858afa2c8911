"""The clock of all records."""
import time

_START_S = time.monotonic()


def now_s():
    return time.monotonic() - _START_S


def say(text):
    print(f"{now_s():7.1f} s  {text}", flush=True)
