"""redis-py with pipelines, transactions and locks. With the argument `cluster`: its cluster client."""
import logging
import sys
import time

import redis

from serve import PORT, expect, lock_requests, serve

IS_CLUSTER = "cluster" in sys.argv
if IS_CLUSTER:
    # The client logs a stack trace for each redirection.
    logging.getLogger("redis.cluster").disabled = True
    # With dynamic startup nodes, redis-py 4.3 fails with "cannot pickle" when the primary of slot 0 is gone.
    # An attempt takes 1 s. The default of 3 attempts is too few for the long lease of this test.
    client = redis.RedisCluster("127.0.0.1", PORT, decode_responses=True, dynamic_startup_nodes=False,
                                cluster_error_retry_attempts=10)
else:
    client = redis.Redis("127.0.0.1", PORT, decode_responses=True, client_name="test")


def follows_cluster(run_pipeline):
    """A cluster pipeline of redis-py 4.3 neither tries again nor reloads the slots if it cannot connect to a node."""

    def run(*arguments):
        while True:
            try:
                return run_pipeline(*arguments)
            except redis.ConnectionError:
                time.sleep(0.25)
                client.nodes_manager.initialize()

    return run if IS_CLUSTER else run_pipeline


@follows_cluster
def set_many(value, *keys):
    pipeline = client.pipeline()
    for key in keys:
        pipeline.set(key, value)
    expect(pipeline.execute(), [True] * len(keys))


@follows_cluster
def get_many(*keys):
    pipeline = client.pipeline(transaction=False)
    for key in keys:
        pipeline.get(key)
    return pipeline.execute()


def check_watch():
    """The transaction runs again, because another connection changes the key during the first attempt."""
    seen = []

    def double(pipeline):
        seen.append(int(pipeline.get("py-watched")))
        if len(seen) == 1:
            client.incr("py-watched")
        pipeline.multi()
        pipeline.set("py-watched", 2 * seen[-1])

    client.set("py-watched", 1)
    client.transaction(double, "py-watched")
    expect((seen, client.get("py-watched")), ([1, 2], "4"))


def check():
    keys = [f"py-{PORT}-{number:02}" for number in range(40)]
    set_many("value", *keys)
    expect(sorted(client.scan_iter(f"py-{PORT}-*", count=1000)), keys)
    expect(client.delete(*keys), len(keys))
    with client.lock(keys[0], timeout=1000) as lock:
        lock.extend(1000)
        expect(1000 < client.ttl(lock.name) <= 2000, True)
        lock.reacquire()
        expect(0 < client.ttl(lock.name) <= 1000, True)
    expect(lock.locked(), False)
    expect(client.publish(f"py-{PORT}", "nobody listens"), 0)
    if not IS_CLUSTER:
        check_watch()


serve(check=check, get=client.get, set=client.set, get_many=get_many, set_many=set_many, incr=client.incr,
      **lock_requests(client.lock))
