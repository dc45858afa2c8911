"""Threads that repeat a step."""
import concurrent.futures
import contextlib
import threading
import traceback


class Workers:
    """An exception ends its thread, and is added to `errors`, so that a broken thread fails the test."""

    def __init__(self):
        self.errors = []
        self._threads = []
        self._stopped = threading.Event()

    def repeat(self, pause_s, step, *arguments):
        def run():
            try:
                while not self._stopped.wait(pause_s):
                    step(*arguments)
            except (Exception, SystemExit):
                self.errors.append(traceback.format_exc())

        self._threads.append(threading.Thread(target=run, daemon=True))
        self._threads[-1].start()

    def stop(self):
        self._stopped.set()
        for thread in self._threads:
            thread.join()


@contextlib.contextmanager
def in_background(function, *arguments):
    """Calls the function in a thread. The end of the block waits for the call, and raises its exception."""
    with concurrent.futures.ThreadPoolExecutor(1) as executor:
        call = executor.submit(function, *arguments)
        yield
        call.result()


@contextlib.contextmanager
def repeating(step, pause=0.002):
    """Calls `step` in a thread until the block ends, and then once more."""
    has_ended = threading.Event()

    def repeat():
        while not has_ended.wait(pause):
            step()
        step()

    with in_background(repeat):
        try:
            yield
        finally:
            has_ended.set()
