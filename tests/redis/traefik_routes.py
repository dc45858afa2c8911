"""The real Traefik follows its routes in three dhtd nodes: also through a failover, and a restart of its own node.

    traefik_routes.py DHTD
"""
import shutil
import sys

from harness import HOST, free_port, require
from harness.clients import request
from harness.nodes import Servers

ROUTERS = "traefik/http/routers"


def add_route(node, name):
    with node.redis() as client:
        reply = client.call("MSET", f"{ROUTERS}/{name}/service", "ping@internal",
                            f"{ROUTERS}/{name}/rule", f"Host(`{name}.test`)")
        require(reply == "OK", f"MSET has answered {reply}")


def change_route(node, name, command, *arguments):
    with node.redis() as client:
        for field in ("rule", "service"):
            require(client.call(command, f"{ROUTERS}/{name}/{field}", *arguments) == 1, f"{command} has failed")


def follow_routes(servers, traefik):
    nodes = servers.start_cluster(3, "--partitions=16", on_disk=True)
    leader, own, other = nodes
    port = free_port()

    def wait_for_status(name, status):
        servers.wait_for(f"Traefik answers {status} for the route {name}", lambda: status == request(
            "GET", "/", fields={"Host": f"{name}.test"}, port=port, excused=OSError).status)

    add_route(other, "first")
    servers.launch("traefik", [traefik, "--global.checknewversion=false", "--global.sendanonymoususage=false",
                               "--ping.manualrouting", f"--entrypoints.web.address={HOST}:{port}",
                               f"--providers.redis.endpoints={own.address}",
                               "--providers.providersthrottleduration=100ms"], port)
    wait_for_status("first", 200)
    for name, removal in (("deleted", ("DEL",)), ("expired", ("PEXPIRE", 100))):
        add_route(other, name)
        wait_for_status(name, 200)
        change_route(other, name, *removal)
        wait_for_status(name, 404)

    leader.kill()
    servers.wait_until_safe([own, other])
    add_route(other, "failover")
    wait_for_status("failover", 200)
    leader.start()
    servers.wait_until_safe(nodes)

    own.kill()
    servers.wait_until_safe([leader, other])
    change_route(other, "failover", "DEL")
    own.start()
    wait_for_status("failover", 404)
    wait_for_status("first", 200)


def main(dhtd):
    traefik = shutil.which("build/traefik/bin/traefik") or shutil.which("traefik")
    if not traefik:
        print("SKIPPED: traefik is missing. Put it into the PATH, or run sh tests/provide.sh redis_long.")
        sys.exit(77)
    with Servers(dhtd) as servers:
        follow_routes(servers, traefik)


if __name__ == "__main__":
    main(sys.argv[1])
