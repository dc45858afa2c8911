#!/usr/bin/env python3
"""Checks the metrics of real nodes, also through Prometheus and the Redis exporter.

Usage: monitoring.py DHTD

Exact numbers are checked at a single node, which has no failover even on a busy machine. The checks of the cluster
wait for events.
"""
import contextlib
import json
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import tempfile

import redis
import yaml

from harness import free_ports, require, wait_for
from harness.process import launch
from support import RECIPES, ROOT, Credentials, get

DOCUMENT = (ROOT / "libdht/doc/monitoring.md").read_text(encoding="utf-8")
RULES = (RECIPES / "alerts.yaml").read_text(encoding="utf-8")
PARTITIONS = 16
MEMORY_LIMIT = 8 << 20


class Page:
    """The samples of one scrape."""

    def __init__(self, text):
        self.text = text
        self.samples = [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
                        for name, labels, value in re.findall(r"^(\w+)(\{.*\})? (\S+)$", text, re.M)]

    def values(self, metric, **wanted):
        return [value for name, labels, value in self.samples if name == metric and wanted.items() <= labels.items()]

    def sum(self, metric, **labels):
        values = self.values(metric, **labels)
        require(values, f"there is no {metric} {labels}")
        return sum(values)

    def expect(self, metric, expected, **labels):
        require((value := self.sum(metric, **labels)) == expected, f"{metric} {labels} is {value}, not {expected}")


class Processes(contextlib.ExitStack):
    """Starts programs with the credentials of a recipe, and kills them at the end."""

    def __init__(self, dhtd, directory):
        super().__init__()
        self.dhtd = dhtd
        self.directory = directory
        self.credentials = Credentials("haproxy.cfg", dhtd, directory)

    def start(self, name, command, **variables):
        process = launch(command, self.directory / f"{name}.log", self.credentials.environment | variables)
        self.callback(process.wait)
        self.callback(process.kill)
        return process


class Node:

    def __init__(self, processes, name, port, *options):
        self.name = name
        self.port = port
        self.credentials = processes.credentials
        self.log_path = processes.directory / f"{name}.log"
        self.process = processes.start(
            name, [processes.dhtd, f"--name={name}", f"--port={port}", f"--partitions={PARTITIONS}", "--threads=2",
                   *options])
        wait_for(f"{name} answers", lambda: get("localhost", port, "/healthz")[0] == 200)

    def http(self, method, path, body=None, token="APP"):
        return get("localhost", self.port, path, method, body, self.credentials.login(token))

    def redis(self, token="APP"):
        return redis.Redis("localhost", self.port, password=self.credentials.environment[token], socket_timeout=60,
                           ssl=True, ssl_ca_certs=self.credentials.directory / "authority.pem")

    def page(self):
        status, text = self.http("GET", "/metrics", token="MONITOR")
        require(status == 200, f"{self.name} answers /metrics with {status} {text}")
        return Page(text)

    def wait_for(self, metric, value, **labels):
        wait_for(f"{metric} {labels} of {self.name} is {value}", lambda: self.page().sum(metric, **labels) == value)

    def log(self):
        return self.log_path.read_text(encoding="utf-8")


def check_format(page):
    subprocess.run(["promtool", "check", "metrics"], input=page.text, text=True, check=True)


def check_names(page):
    """The page and the document have the same metrics. The rules use no other metric, and each rule has a test."""
    metric = r"\b(?:dhtd|process)_\w+"
    difference = set(re.findall(r"^# TYPE (\w+)", page.text, re.M)) ^ set(re.findall(metric, DOCUMENT))
    require(not difference, f"only in /metrics, or only in monitoring.md: {difference}")
    for name in re.findall(metric, RULES):
        require(page.values(name), f"the rules use {name}, which does not exist")
    for _, labels, _ in page.samples:
        for label in labels.keys() & {"state", "result", "reason", "protocol", "kind"}:
            require(f"`{labels[label]}`" in DOCUMENT, f"monitoring.md lacks the {label} {labels[label]}")
    tests = (ROOT / "tests/deploy/alerts_test.yaml").read_text(encoding="utf-8")
    for alert in re.findall(r"alert: (\w+)", RULES):
        require(alert in DOCUMENT and alert in tests, f"{alert} lacks a description or a test")


def check_http_counts(node):
    requests = [("PUT", "/kv/private-key", "APP", "ok"), ("GET", "/kv/private-key", "APP", "ok"),
                ("GET", "/kv/absent", "APP", "not_found"), ("POST", "/kv/private-key?add=1", "APP", "rejected"),
                ("DELETE", "/kv/private-key", "APP", "ok"), ("DELETE", "/kv/private-key", None, "denied"),
                ("GET", "/kv/private-key", "MONITOR", "denied"), ("PUT", "/kv/no-key/a", "MONITOR", "denied")]
    for method, path, token, _ in requests:
        node.http(method, path, "private-value" if method == "PUT" else None, token)
    node.credentials.run("WRONG=wrong")
    node.http("GET", "/dht/status", token="WRONG")
    get("localhost", node.port, "/dht/status")
    page = node.page()
    for method, _, _, result in requests:
        page.expect("dhtd_requests_total", 1, protocol="http", operation=method.lower(), result=result)
    reasons = ("no_token", "unknown_token", "prefix", "role", "tls_required")
    for reason in reasons:
        page.expect("dhtd_refused_total", 1, reason=reason)
    page.expect("dhtd_refused_total", len(reasons))
    page.expect("dhtd_forwarded_total", 0)


def check_redis_counts(node):
    clients = app, monitor = node.redis(), node.redis("MONITOR")
    commands = [(app, "set private-key private-value", "ok"), (app, "get private-key", "ok"),
                (app, "get absent", "not_found"), (app, "incr private-key", "rejected"),
                (app, "eval return(os.time()) 0", "rejected"), (monitor, "get private-key", "denied")]
    for client, command, _ in commands:
        with contextlib.suppress(redis.ResponseError):
            client.execute_command(*command.split())
    with contextlib.suppress(redis.ResponseError):
        app.lpush("private-key", "private-value")
    page = node.page()
    page.expect("dhtd_unknown_commands_total", 1)
    for _, command, result in commands:
        page.expect("dhtd_requests_total", 1, protocol="redis", operation=command.split()[0], result=result)
    page.expect("dhtd_unknown_scripts_total", 1)
    page.expect("dhtd_refused_total", 2, reason="prefix")
    page.expect("dhtd_connections", 2, protocol="redis")
    node.wait_for("dhtd_request_duration_seconds_count", page.sum("dhtd_requests_total", protocol="redis"),
                  protocol="redis")
    for client in clients:
        client.connection_pool.disconnect()
    node.wait_for("dhtd_connections", 0, protocol="redis")
    node.wait_for("dhtd_connections", 1, protocol="http")


def check_slow_log(node):
    """The log has a limit of lines, so requests are sent until a line appears."""
    def is_logged():
        node.http("GET", "/kv/private-key")
        return all(re.search(rf"slow request: {what} took [\d.]+ ms", node.log()) for what in ("http get", "redis set"))

    wait_for("slow requests are logged", is_logged)
    for secret in ("private", node.credentials.environment["APP"]):
        require(secret not in node.log() + node.page().text, "the log or a metric has a key, a value or a token")


def check_expiry_and_eviction(node):
    for i in range(3):
        node.http("PUT", f"/kv/short-{i}?ttl=0.05", "value")
    node.wait_for("dhtd_expired_total", 3)
    node.wait_for("dhtd_entries", 1)
    empty = node.page()
    empty.expect("dhtd_evicted_total", 0)
    empty.expect("dhtd_memory_limit_bytes", MEMORY_LIMIT)
    statuses = [node.http("PUT", f"/kv/large-{i}", "x" * (MEMORY_LIMIT // 40))[0] for i in range(60)]

    def adds_up():
        page = node.page()
        return 0 < page.sum("dhtd_evicted_total") == 1 + statuses.count(201) - page.sum("dhtd_entries")

    wait_for("each entry is either kept or evicted", adds_up)
    node.page().expect("dhtd_requests_total", statuses.count(507), result="full")
    require(empty.sum("dhtd_memory_bytes") < node.page().sum("dhtd_memory_bytes") <= MEMORY_LIMIT, "wrong memory")


def check_exporter(processes, node):
    port, = free_ports(1)
    processes.start("exporter",
                    ["prometheus-redis-exporter", f"-redis.addr=rediss://localhost:{node.port}", "-redis.user=monitor",
                     f"-tls-ca-cert-file={node.credentials.directory}/authority.pem",
                     f"-web.listen-address=127.0.0.1:{port}"],
                    REDIS_PASSWORD=node.credentials.environment["MONITOR"])

    def scrape():
        return Page(get("127.0.0.1", port, "/metrics")[1])

    refused = node.page().sum("dhtd_refused_total")
    wait_for("redis_up is 1", lambda: scrape().values("redis_up") == [1])
    for theirs, ours in {"redis_db_keys": "dhtd_entries", "redis_memory_used_bytes": "dhtd_memory_bytes",
                         "redis_memory_max_bytes": "dhtd_memory_limit_bytes",
                         "redis_expired_keys_total": "dhtd_expired_total",
                         "redis_evicted_keys_total": "dhtd_evicted_total"}.items():
        wait_for(f"{theirs} equals {ours}", lambda: scrape().sum(theirs) == node.page().sum(ours))
    page = scrape()
    page.expect("redis_exporter_last_scrape_error", 0)
    page.expect("redis_keyspace_hits_total", 1)
    page.expect("redis_keyspace_misses_total", 1)
    page.expect("redis_commands_total", 1, cmd="set")
    page.expect("redis_instance_info", 1, role="master", maxmemory_policy="allkeys-lru")
    for name in ("connected_clients", "config_maxclients", "commands_processed_total", "memory_used_rss_bytes",
                 "commands_duration_seconds_total", "connections_received_total"):
        require(page.sum(f"redis_{name}") > 0, f"redis_{name} is 0")
    node.page().expect("dhtd_refused_total", refused)


def check_certificate(node):
    certificate = node.credentials.directory / "certificate.pem"

    def wait_for_expiry():
        line = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", certificate], text=True)
        node.wait_for("dhtd_certificate_expiry_timestamp_seconds", ssl.cert_time_to_seconds(line.strip().split("=")[1]))

    wait_for_expiry()
    certificate.write_text("no certificate", encoding="utf-8")
    node.wait_for("dhtd_credentials_refused", 1)
    node.credentials.run("cd $CREDENTIALS; openssl req -x509 -key key.pem -subj /CN=new -days 2 -out certificate.pem\n"
                         "cat certificate.pem >>authority.pem")
    wait_for_expiry()
    node.wait_for("dhtd_credentials_refused", 0)


def check_single_node(processes):
    node = Node(processes, "single", *free_ports(1), f"--max-memory={MEMORY_LIMIT}",
                "--when-full=evict", "--slow=0.001ms")
    node.wait_for("dhtd_ready", 1)
    check_http_counts(node)
    check_redis_counts(node)
    check_slow_log(node)
    check_expiry_and_eviction(node)
    check_exporter(processes, node)
    check_certificate(node)
    check_format(node.page())


class Prometheus:
    """Runs prometheus.yaml with other targets and shorter intervals."""

    def __init__(self, processes, port, node_ports):
        self.port = port
        directory = processes.directory
        config = yaml.safe_load((RECIPES / "prometheus.yaml").read_text(encoding="utf-8"))
        config["global"] = {"scrape_interval": "1s", "evaluation_interval": "250ms"}
        config["scrape_configs"][0]["static_configs"][0]["targets"] = [f"localhost:{port}" for port in node_ports]
        (directory / "prometheus.yaml").write_text(yaml.safe_dump(config), encoding="utf-8")
        (directory / "monitor.token").write_text(processes.credentials.environment["MONITOR"] + "\n", encoding="utf-8")
        shutil.copy(RECIPES / "alerts.yaml", directory)
        shutil.copy(processes.credentials.directory / "authority.pem", directory)
        processes.start("prometheus", ["prometheus", f"--config.file={directory}/prometheus.yaml",
                                       f"--storage.tsdb.path={directory}/series",
                                       f"--web.listen-address=127.0.0.1:{port}"])

    def alerts(self):
        """The alerts whose condition holds now. Leaves out those that a slow or full machine, or a kill, may cause."""
        wait_for("Prometheus is ready", lambda: get("127.0.0.1", self.port, "/-/ready")[0] == 200)
        _, body = get("127.0.0.1", self.port, "/api/v1/alerts")
        names = {alert["labels"]["alertname"] for alert in json.loads(body)["data"]["alerts"]}
        return names - {"DhtdRequestsSlow", "DhtdRequestsFailing", "DhtdSpaceLow", "DhtdDiskSlow", "DhtdLinkBroken",
                        "DhtdMemberExcluded"}

    def wait_for(self, *alerts):
        wait_for(f"the alerts are {alerts}", lambda: self.alerts() == set(alerts))


def check_healthy_cluster(nodes):
    for node in nodes:
        node.wait_for("dhtd_members", 3, state="active")
        node.wait_for("dhtd_voters_reachable", 3)
        node.wait_for("dhtd_partitions", PARTITIONS, state="healthy")
        for metric in ("dhtd_ready", "dhtd_lease_held", "dhtd_has_leader"):
            node.wait_for(metric, 1)
        node.wait_for("dhtd_symptoms", 0)
        wait_for("the clocks agree", lambda: abs(node.page().sum("dhtd_clock_offset_seconds")) < 30)
        for i in range(10):
            wait_for("a write succeeds", lambda: node.http("PUT", f"/db/key-{i}", "value")[0] == 200)

    def total(metric):
        return sum(node.page().sum(metric) for node in nodes)

    wait_for("each entry is counted once", lambda: total("dhtd_entries") == 10)
    wait_for("the maps agree", lambda: len({node.page().sum("dhtd_map_revision") for node in nodes}) == 1)
    require(total("dhtd_forwarded_total") > 0, "no request was forwarded")
    for name in ("request_duration", "replication_wait", "storage_sync", "peer_round_trip"):
        wait_for(f"{name} is measured", lambda: total(f"dhtd_{name}_seconds_sum") > 0)
        for page in map(Node.page, nodes):
            page.expect(f"dhtd_{name}_seconds_bucket", page.sum(f"dhtd_{name}_seconds_count"), le="+Inf")
    first = nodes[0]
    wait_for("the free space is that of the disk",
             lambda: 0.9 < first.page().sum("dhtd_storage_free_bytes") / shutil.disk_usage(first.log_path).free < 1.1)
    require("slow request" not in first.log(), "a request below the limit of --slow was logged")


def check_failures(nodes, prometheus):
    before = {node: node.page() for node in nodes}
    name = json.loads(nodes[0].http("GET", "/dht/status")[1])["leader"]
    leader, second, last = sorted(nodes, key=lambda node: node.name != name)
    leader.process.kill()
    for metric in ("dhtd_leader_changes_total", "dhtd_map_revision"):
        wait_for(f"{metric} rises", lambda: last.page().sum(metric) > before[last].sum(metric))
    last.wait_for("dhtd_members", 1, state="down")
    last.wait_for("dhtd_voters_reachable", 2)
    wait_for("copies are missing", lambda: last.page().sum("dhtd_partitions", state="under_replicated") > 0)
    # After a stall of the machine the leader may have had an only copy. Then DhtdPartitionsUnserved holds, too.
    wait_for("the alerts of one lost node", lambda: {"DhtdNodeDown", "DhtdRedundancyLow"} <= prometheus.alerts())

    second.process.kill()
    second.process.wait()
    for metric in ("dhtd_ready", "dhtd_lease_held", "dhtd_has_leader", "dhtd_voters_reachable"):
        last.wait_for(metric, 0)
    last.wait_for("dhtd_partitions", PARTITIONS, state="unserved")
    wait_for("a read is refused", lambda: last.http("GET", "/kv/key-0")[0] == 503)
    last.page().expect("dhtd_requests_total", 1, protocol="http", operation="get", result="unavailable")
    prometheus.wait_for("DhtdNodeDown", "DhtdNoLeader")


def check_cluster(processes):
    prometheus_port, *ports = free_ports(4)
    prometheus = Prometheus(processes, prometheus_port, ports)

    def start_node(name, port):
        return Node(processes, name, port, "--join=" + ",".join(f"localhost:{port}" for port in ports),
                    f"--data-dir={processes.directory / name}", "--return-patience=3600", "--slow=3600s")

    first = start_node("a", ports[0])
    without_cluster = first.page()
    check_format(without_cluster)
    without_cluster.expect("dhtd_has_leader", 0)
    with contextlib.suppress(redis.ResponseError):
        first.redis().get("key")
    first.page().expect("dhtd_requests_total", 1, protocol="redis", operation="get", result="unavailable")
    prometheus.wait_for("DhtdNodeDown", "DhtdNoLeader")

    nodes = [first, start_node("b", ports[1]), start_node("c", ports[2])]
    check_healthy_cluster(nodes)
    check_format(first.page())
    check_names(first.page())
    prometheus.wait_for()
    check_failures(nodes, prometheus)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for check in (check_single_node, check_cluster):
        with tempfile.TemporaryDirectory() as directory, Processes(sys.argv[1], pathlib.Path(directory)) as processes:
            try:
                check(processes)
            except BaseException:
                for path in sorted(processes.directory.glob("*.log")):
                    print(f"--- {path.name}\n{path.read_text(encoding='utf-8', errors='replace')}", end="")
                raise


if __name__ == "__main__":
    main()
