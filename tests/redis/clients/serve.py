"""The loop of the Python programs. ../programs.py describes the requests."""
import sys

PORT = int(sys.argv[1])


def expect(actual, expected):
    if actual != expected:
        raise AssertionError(f"line {sys._getframe(1).f_lineno}: {actual!r} is not {expected!r}")


def lock_requests(make_lock):
    """The requests `lock` and `unlock` for locks of redis-py."""
    from redis.exceptions import LockNotOwnedError
    held = {}

    def lock(key):
        attempt = make_lock(key, timeout=3600)
        if not attempt.acquire(blocking=False):
            return 0
        held[key] = attempt
        return 1

    def unlock(key):
        try:
            held.pop(key).release()
        except LockNotOwnedError:
            return 0
        return 1

    return {"lock": lock, "unlock": unlock}


def serve(**requests):
    for line in sys.stdin:
        name, *arguments = line.split()
        try:
            result = requests[name](*arguments)
            values = result if isinstance(result, list) else [result]
            print("ok", *("-" if value is None else value for value in values), flush=True)
        except Exception as error:
            print("error", repr(error), flush=True)
