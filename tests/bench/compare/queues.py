"""Part of the comparison: jobs of 1 kB in lists, streams and queues."""
import contextlib
import statistics
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import turns
from harness import require
from harness.clients import HttpClient
from harness.resp import Connection, encode
from production import Contender
from servers import Server
from sides import cpu_us_since

JOB = "j" * 1000
WORKERS = 16
JOBS_PER_COMMAND = 1000
# A round takes one job through its life for each worker.
Round = Callable[[], None]


def ask_all(connections: Sequence[Any], requests: Sequence[bytes]) -> list[Any]:
    for connection, request in zip(connections, requests, strict=True):
        connection.send(request)
    return [connection.read() for connection in connections]


def list_round(stack: contextlib.ExitStack, ports: Sequence[int], key: str, trailer: bytes = b"",
               **options: Any) -> Round:
    """The workers pop before the producers push. `trailer` follows each push."""
    producers, workers = ([stack.enter_context(Connection(ports[number % len(ports)], **options))
                           for number in range(WORKERS)] for _ in range(2))

    def run() -> None:
        for worker in workers:
            worker.send(encode("BRPOP", key, 0))
        ask_all(producers, [encode("LPUSH", key, JOB) + trailer] * WORKERS)
        for producer in producers if trailer else ():
            producer.read()
        require(all(len(worker.read()[1]) == len(JOB) for worker in workers), "a worker has got no job")

    return run


def stream_round(stack: contextlib.ExitStack, server: Server) -> Round:
    workers = [stack.enter_context(Connection(server.port)) for _ in range(WORKERS)]
    workers[0].call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
    reads = [encode("XREADGROUP", "GROUP", "group", number, "COUNT", 1, "STREAMS", "stream", ">")
             for number in range(WORKERS)]

    def run() -> None:
        ask_all(workers, [encode("XADD", "stream", "MAXLEN", "~", 1000, "*", "job", JOB)] * WORKERS)
        acks = [encode("XACK", "stream", "group", reply[0][1][0][0]) for reply in ask_all(workers, reads)]
        require(set(ask_all(workers, acks)) == {1}, "an XACK has failed")

    return run


def queue_round(stack: contextlib.ExitStack, server: Server) -> Round:
    workers = [stack.enter_context(HttpClient(server.port)) for _ in range(WORKERS)]
    request = workers[0].encode

    def run() -> None:
        ask_all(workers, [request("POST", "/queue/queue", JOB)] * WORKERS)
        jobs = ask_all(workers, [request("POST", "/queue/queue?take")] * WORKERS)
        acks = [request("DELETE", f"/queue/queue?receipt={job.fields['Dht-Receipt']}") for job in jobs]
        require({answer.status for answer in ask_all(workers, acks)} == {204}, "an ack has failed")

    return run


def job_cost_us(server: Server, run: Round, seconds: float) -> float:
    before, rounds, end = server.cpu_seconds(), 0, time.monotonic() + seconds
    while rounds == 0 or time.monotonic() < end:
        run()
        rounds += 1
    return cpu_us_since(server, before) / (rounds * WORKERS)


def compare_jobs(bench: Any, label: str, other: str, *sides: tuple[Server, Round]) -> None:
    costs = bench.alternate({str(number): partial(job_cost_us, *side, 3 * bench.turn_seconds)
                             for number, side in enumerate(sides)}, seconds=10)
    ours, theirs, ratio = turns.cells(*costs.values())
    print(f"{label:44} {ours:>9} us CPU    {other:22} {theirs:>9}  ratio {ratio}", flush=True)


def median_delivery_ms(ports: Sequence[int], count: int) -> float:
    """From a push at one node to a client that waits at another one. The keys have different primaries."""
    times = []
    with Connection(ports[0]) as producer, Connection(ports[1]) as worker:
        for number in range(count):
            worker.send(encode("BRPOP", f"list:{number % 20}", 0))
            time.sleep(0.003)
            begun = time.monotonic()
            producer.send(encode("LPUSH", f"list:{number % 20}", JOB))
            worker.read()
            times.append(1000 * (time.monotonic() - begun))
            producer.read()
    return statistics.median(times)


def part_queues(bench: Any) -> None:
    """The servers' CPU time for a job, with 16 producers and 16 workers; the time until a blocked client has it."""
    other = bench.programs.redis_name
    with bench.programs.nodes(1) as node, bench.programs.redis() as redis, contextlib.ExitStack() as stack:
        lists = [(server, list_round(stack, [server.port], "list")) for server in (node, redis)]
        streams = [(server, stream_round(stack, server)) for server in (node, redis)]
        compare_jobs(bench, "LPUSH and BRPOP, in memory", other, *lists)
        compare_jobs(bench, "XADD, XREADGROUP and XACK, in memory", other, *streams)
        compare_jobs(bench, "push, take and ack over HTTP", f"{other}'s stream", (node, queue_round(stack, node)),
                     streams[1])
        with Connection(node.port) as connection:
            for _ in range(bench.backlog // JOBS_PER_COMMAND):
                length = connection.call("LPUSH", "long", *[JOB] * JOBS_PER_COMMAND)
        require(length == bench.backlog, f"the backlog is incomplete: {length}")
        compare_jobs(bench, f"LPUSH and BRPOP, backlog of {bench.backlog:,}", "no backlog",
                     (node, list_round(stack, [node.port], "long")), lists[0])
    with bench.programs.nodes(3) as nodes:
        bench.figure("from LPUSH to BRPOP at another node, median", median_delivery_ms(nodes.ports, 20 * bench.turns),
                     "ms")


def part_durable_queues(bench: Any) -> None:
    """A job of a list on the cluster of make-cluster. A push to Valkey waits until a replica has synced it."""
    with Contender(bench.programs) as nodes, Contender(bench.programs) as redis, contextlib.ExitStack() as stack:
        nodes.run_dhtd()
        redis.run_valkey()
        ours = list_round(stack, nodes.site.ports, "list", tls=nodes.site.tls, token=nodes.site.token)
        theirs = list_round(stack, redis.site.ports[:1], "list", encode("WAITAOF", 1, 1, 0), tls=redis.site.tls,
                            token=redis.site.token)
        compare_jobs(bench, "LPUSH and BRPOP, make-cluster", bench.programs.redis_name, (nodes, ours), (redis, theirs))
