"""Sends every documented request through examples/deploy/haproxy.cfg and through nginx.conf, and Redis
commands through haproxy-redis.cfg.

Usage: proxied_requests.py DHTD
"""
import concurrent.futures
import json
import os
import pathlib
import subprocess
import sys
import time

from harness import free_port, require, wait_for
from harness.clients import HttpClient, request
from harness.resp import Connection
from rolling_restart import NODE_PORTS, start_haproxy, start_recipe
from support import RECIPES, ROOT, get, protected_servers

# These paths are for one certain node, or change the cluster for good, so the proxy refuses them.
DENIED = ("/dht/join", "/dht/leave", "/dht/forget", "/dht/recover", "/dht/safe-to-stop", "/dht/peer",
          "/dht/raise-protocol", "/dht/set-copies", "/dht/verify")
QUERIES = {("delete", "/queue/{key}"): "?receipt=1.1",
           ("get", "/dht/where"): "?key=k", ("head", "/dht/where"): "?key=k", ("post", "/dht/slow"): "?threshold=1",
           ("post", "/dht/clients"): "?close=a/999999", ("delete", "/kv"): "?prefix=k",
           ("patch", "/kv/{key}"): "?ttl=1h"}
SERVER_TIMEOUT_S = 10
NGINX_FAIL_TIMEOUT_S = 10
NGINX = """daemon off; {processes}; pid nginx-{port}.pid; error_log stderr; events {{}}
http {{
  access_log off; client_body_temp_path nginx-body; proxy_temp_path nginx-proxy;
  fastcgi_temp_path nginx-other; uwsgi_temp_path nginx-other; scgi_temp_path nginx-other;
  {recipe}
}}"""
# With a path in proxy_pass, nginx normalizes the request's path.
CARELESS_LOCATIONS = """location /table/ { proxy_pass https://dhtd/; proxy_set_header Host $http_host; }
  location /login/ { return 302 https://localhost/sign-in; }
  """
FRAGILE_KEYS = ("/app/a", "app//a", "./app/a", "x/../app/a", "..", "app%2Fa", "a+b /?#&=")


def start_nginx(servers, credentials, node_ports, processes="master_process off"):
    port = free_port()
    recipe = (RECIPES / "nginx.conf").read_text(encoding="utf-8").replace("/etc/nginx/dhtd/", "")
    # reuseport spreads the connections over the workers, as a load would.
    recipe = recipe.replace("443 ssl", f"127.0.0.1:{port} ssl reuseport")
    for name, node_port in zip("abc", node_ports, strict=True):
        recipe = recipe.replace(f"{name}:9876", f"127.0.0.1:{node_port}")
    recipe = recipe.replace("location /", CARELESS_LOCATIONS + "location /")
    config = credentials.directory / f"nginx-{port}.conf"
    config.write_text(NGINX.format(processes=processes, port=port, recipe=recipe), encoding="utf-8")
    return servers.launch(f"nginx-{port}", ["nginx", "-e", "stderr", "-p", credentials.directory, "-c", config], port)


def check_nginx_with_dead_node(servers, nodes, credentials):
    """All workers avoid a node after one of them has failed to reach it."""
    nginx = start_nginx(servers, credentials, (nodes[0].port, nodes[1].port, free_port()), "worker_processes 4")
    try:
        servers.wait_until_listening(nginx)
        begin = time.monotonic()
        statuses = [get("localhost", nginx.port, "/healthz", login=credentials.login("ADMIN"))[0] for _ in range(40)]
        most = 1 + (time.monotonic() - begin) // NGINX_FAIL_TIMEOUT_S
        require(1 <= len(statuses) - statuses.count(200) <= most, f"with a dead node, nginx answers {statuses}")
    finally:
        nginx.stop()  # SIGKILL would leave the workers running


def check_careless_proxy(dht, port, credentials):
    def call(*words, path="/table/", code=0):
        done = subprocess.run([dht, f"--server=https://localhost:{port}{path}", *words, "--tls-authority",
                               credentials.directory / "authority.pem"], capture_output=True, text=True, check=False,
                              env={"DHT_TOKEN": credentials.environment["ADMIN"]}, timeout=60)
        require(done.returncode == code, done)
        return done.stdout + done.stderr

    call("put", "app/a", "plain")
    for key in FRAGILE_KEYS:
        call("put", key, "fragile")
        require(call("ls", key) == key + "\n" and call("get", key) == "fragile", f"{key} is another key")
        call("del", key)
        call("get", key, code=1)
    require(call("get", "app/a") == "plain", "another key was changed")
    require("login" in call("get", "k", path="/login", code=5), "a redirect is not explained")
    call("put", "k", "v", path="/db", code=2)
    for route in ("leave", "join", "recover"):
        status, body = get("localhost", port, f"/dht/{route}?node-id=1", "POST", "", credentials.login("ADMIN"))
        require(status == 409 and "another node" in body, f"{route} for another node gets {body}")


def check_documented_paths(port, login, denies=True):
    paths = json.loads((ROOT / "libdht/doc/openapi.json").read_text(encoding="utf-8"))["paths"]
    paths.pop("/watch", None)  # its answer has no end; see check_long_watch
    for path, methods in paths.items():
        if path in DENIED and not denies:
            continue
        for method in sorted({"get", "head", "put", "post", "patch", "delete"} & set(methods)):
            get("localhost", port, "/kv/k", "PUT", "1", login)
            key = "jobs" if path.startswith("/queue/") else "k"
            target = path.replace("{key}", key).replace("{file}", "main.js") + QUERIES.get((method, path), "")
            body = '{"op":"get","key":"k"}' if method in ("put", "post") else None
            status, answer = get("localhost", port, target, method.upper(), body, login)
            expected = (403,) if path in DENIED else (200, 201, 204, 302, 426)
            expected = (404,) if "close=" in target else (412,) if "receipt=" in target else expected
            require(status in expected, f"{method} {target} gets {status}: {answer}")
    answer = request("GET", "/kv/absent?wait=2", fields={"If-None-Match": '"0"'}, port=port, **login)
    require(answer.status == 304, f"a wait longer than the proxy's usual timeout gets {answer}")


def check_long_watch(port, login, prefix):
    """A watch without changes outlasts the server timeout of the recipe."""
    with HttpClient(port, **login).open(f"/watch?prefix={prefix}&values") as response:
        require(response.status == 200, f"a watch gets {response.status}")
        events = map(json.loads, response)
        require(any(event["event"] == "synced" for event in events), "a watch ends during its listing")
        begin = time.monotonic()
        while time.monotonic() - begin <= SERVER_TIMEOUT_S:
            event = next(events, {})
            require(event.get("event") == "progress", f"a quiet watch gets {event}")
        get("localhost", port, f"/kv/{prefix}k", "PUT", "late", login)
        event = next((event for event in events if event["event"] != "progress"), {})
        require(event.get("value") == "late", f"a long watch gets {event}")


def check_tool(dht, port, credentials):
    environment = credentials.environment | {"DHT_SERVER": f"https://localhost:{port}",
                                             "DHT_TLS_AUTHORITY": str(credentials.directory / "authority.pem"),
                                             "DHT_TOKEN": credentials.environment["APP"]}
    export = credentials.directory / "export"
    for command, says in (("del sum", ""), ("put tool value", ""), ("get tool", "value"), ("add sum 2", "2"),
                          ("ls to", "tool"),
                          ("watch tool --count 1", "value"), ("where tool", "primary"), ("status", "3 members"),
                          (f"export --plain {export}", ""), ("del tool", ""), (f"import {export}", ""),
                          ("get tool", "value"), ("plan join", "would move"),
                          ("watch --prefix too --count 1", "put\ttool\tvalue\n")):
        output = subprocess.check_output([dht, *command.split()], env=environment, text=True, timeout=60)
        require(says in output, f"dht {command} prints {output!r}")
    output = subprocess.check_output([dht, "export", "--prefix", "too", "-"], text=True, timeout=60,
                                     env=environment | {"DHT_TOKEN": credentials.environment["ADMIN"]})
    require('"value":"value"}\n{"count":1,' in output, f"dht export prints {output!r}")


def ask_redis(port, credentials, *command):
    with Connection(port, **credentials.login("APP")) as connection:
        return connection.raw(*command)


def check_redis_balancer(servers, nodes, credentials):
    """The third server waits for a cluster that never comes, so it answers PING, but serves no key."""
    port, waiting_port = free_port(), free_port()
    servers.add_node("waiting", waiting_port, f"--join=localhost:{free_port()}", host=None).start()
    wait_for("the waiting node runs", lambda: get("localhost", waiting_port, "/healthz")[0] == 200)
    require(b"PONG" in ask_redis(waiting_port, credentials, "PING"), "a node that is not ready does not answer PING")
    config = (RECIPES / "haproxy-redis.cfg").read_text(encoding="utf-8").replace(":6379", f":{port}")
    for recipe_port, real_port in zip(NODE_PORTS.values(), (nodes[0].port, nodes[1].port, waiting_port), strict=True):
        config = config.replace(f":{recipe_port} ", f":{real_port} ")
    haproxy = start_haproxy(servers, "haproxy-redis", config)
    wait_for("HAProxy drops the waiting node", lambda: "redis/c is DOWN" in haproxy.log())
    for _ in range(6):
        require(b"value" in ask_redis(port, credentials, "GET", "tool"), "a GET through the balancer fails")


def run(servers, credentials):
    nodes, port, recipe = start_recipe(servers, credentials, "--expect=3")
    timeout = f"timeout server {SERVER_TIMEOUT_S}s"
    require(timeout in recipe, "the recipe has another server timeout")
    # A second proxy with a short timeout shows quickly which requests have a longer one.
    hasty_port = free_port()
    start_haproxy(servers, "haproxy-hasty",
                  recipe.replace(timeout, "timeout server 1500ms").replace(f":{port} ", f":{hasty_port} "))
    nginx_port = start_nginx(servers, credentials, [node.port for node in nodes]).port
    login = credentials.login("ADMIN")
    wait_for("the proxies answer", lambda: all(get("localhost", each, "/readyz", login=login)[0] == 200
                                               for each in (port, hasty_port, nginx_port)))
    with concurrent.futures.ThreadPoolExecutor(2) as executor:
        long_watches = [executor.submit(check_long_watch, each, login, f"quiet/{each}/") for each in (port, nginx_port)]
        check_documented_paths(hasty_port, login)
        check_documented_paths(nginx_port, login, denies=False)
        dht = pathlib.Path(servers.dhtd).parents[1] / "dht/dht"
        for each in (port, nginx_port):
            check_tool(dht, each, credentials)
        check_careless_proxy(dht, nginx_port, credentials)
        check_nginx_with_dead_node(servers, nodes, credentials)
        check_redis_balancer(servers, nodes, credentials)
        for watch in long_watches:
            watch.result()


if __name__ == "__main__":
    os.environ["no_proxy"] = "*"
    with protected_servers(sys.argv[1]) as setting:
        run(*setting)
