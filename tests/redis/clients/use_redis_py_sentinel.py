"""redis-py through Sentinel, on database 1."""
import os

from redis.sentinel import Sentinel
from serve import PORT, expect, serve

sentinel = Sentinel([("127.0.0.1", PORT), ("127.0.0.1", int(os.environ["OTHER_PORT"]))], min_other_sentinels=1)
client = sentinel.master_for("mymaster", db=1, decode_responses=True)


def check():
    expect(sentinel.discover_master("mymaster"), ("127.0.0.1", client.info()["tcp_port"]))
    # Without replicas the library reads from the master.
    expect(sentinel.slave_for("mymaster").ping(), True)


serve(check=check, get=client.get, set=client.set, incr=client.incr, get_many=lambda *keys: client.mget(keys),
      set_many=lambda value, *keys: client.mset(dict.fromkeys(keys, value)),
      node=lambda: [client.execute_command("SENTINEL", "MYID"), client.client_id()])
