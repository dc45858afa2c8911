"""Celery, with dhtd as the broker and the result backend."""
import os
import sys

from celery import Celery

url = f"redis://127.0.0.1:{os.environ['PORT']}/0"
app = Celery("mail", broker=url, backend=url)


@app.task(acks_late=True)  # type: ignore[misc]
def send_mail(number: int) -> None:
    print(f"ran {number}.")


if sys.argv[1] == "work":
    app.worker_main(["worker", "--concurrency=2", f"--hostname={os.getpid()}@%h"])
else:
    for line in sys.stdin:
        number, delay = map(int, line.split())
        send_mail.apply_async([number], countdown=delay)
        print(f"queued {number}.")
