"""arq."""
import asyncio
import os
import sys

import arq.connections

settings = arq.connections.RedisSettings("127.0.0.1", int(os.environ["PORT"]))


async def send_mail(_context: object, number: int) -> None:
    print(f"ran {number}.")


async def work() -> None:
    await arq.Worker([send_mail], redis_settings=settings).async_run()


async def enqueue() -> None:
    pool = await arq.create_pool(settings)
    for line in sys.stdin:
        number, delay = map(int, line.split())
        if await pool.enqueue_job("send_mail", number, _defer_by=delay):
            print(f"queued {number}.")


asyncio.run(work() if sys.argv[1] == "work" else enqueue())
