"""RQ."""
import datetime
import os
import sys

import redis
import rq


def send_mail(number: int) -> None:
    print(f"ran {number}.")


if __name__ == "__main__":
    queue = rq.Queue("mail", connection=redis.Redis("127.0.0.1", int(os.environ["PORT"])))
    if sys.argv[1] == "work":
        rq.Worker([queue]).work(with_scheduler=True)
    else:
        for line in sys.stdin:
            number, delay = map(int, line.split())
            if delay:
                queue.enqueue_in(datetime.timedelta(seconds=delay), "use_rq.send_mail", number)
            else:
                queue.enqueue("use_rq.send_mail", number)
            print(f"queued {number}.")
