"""Delays TCP connections on loopback, as a network with a round trip does."""
import asyncio
import multiprocessing
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

from harness import HOST


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, delay_s: float) -> None:
    loop = asyncio.get_running_loop()
    pieces: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

    async def deliver() -> None:
        while (piece := await pieces.get())[1]:
            await asyncio.sleep(piece[0] - loop.time())
            writer.write(piece[1])
        writer.close()

    delivery = asyncio.create_task(deliver())
    with suppress(OSError):
        while data := await reader.read(1 << 20):
            pieces.put_nowait((loop.time() + delay_s, data))
    pieces.put_nowait((0, b""))
    await delivery


async def connect(target: int, delay_s: float, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        target_reader, target_writer = await asyncio.open_connection(HOST, target)
    except OSError:
        writer.close()
        return
    await asyncio.gather(forward(reader, target_writer, delay_s), forward(target_reader, writer, delay_s))


def serve(targets: dict[int, int], delay_s: float) -> None:
    async def listen() -> None:
        servers = [await asyncio.start_server(partial(connect, target, delay_s), HOST, port)
                   for port, target in targets.items()]
        await servers[0].serve_forever()

    asyncio.run(listen())


@contextmanager
def relaying(targets: dict[int, int], round_trip_ms: float) -> Iterator[None]:
    """Listens on each key of `targets`, and forwards to its value. Timers round each delay up to a millisecond."""
    process = multiprocessing.Process(target=serve, args=(targets, round_trip_ms / 2000))
    process.start()
    try:
        yield
    finally:
        process.kill()
        process.join()
