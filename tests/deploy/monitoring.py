#!/usr/bin/env python3
"""Checks the metrics of real nodes, also through Prometheus and the Redis exporter.

Usage: monitoring.py DHTD

Exact numbers are checked at a single node, which has no failover even on a busy machine. The checks of the cluster
wait for events.
"""
import contextlib
import json
import re
import shutil
import ssl
import subprocess
import sys

import redis
import yaml

from harness import free_ports, require, wait_for
from harness.metrics import Page
from harness.nodes import Node, join_option
from support import RECIPES, ROOT, get, protected_servers

DOCUMENT = (ROOT / "libdht/doc/reference/monitoring.md").read_text(encoding="utf-8")
RULES = (RECIPES / "alerts.yaml").read_text(encoding="utf-8")
PARTITIONS = 16
MEMORY_LIMIT = 8 << 20


def start_node(servers, credentials, name, port, *options, **settings):
    node = servers.add_node(name, port, f"--partitions={PARTITIONS}", "--threads=2", *options, host=None,
                            access=credentials.login("MONITOR"), **settings).start()
    node.credentials = credentials
    wait_for(f"{name} answers", lambda: get("localhost", port, "/healthz")[0] == 200)
    return node


def http(node, method, path, body=None, token="APP"):
    return get("localhost", node.port, path, method, body, node.credentials.login(token))


def redis_py(node, token="APP"):
    return redis.Redis("localhost", node.port, password=node.credentials.environment[token], socket_timeout=60,
                       ssl=True, ssl_ca_certs=node.credentials.directory / "authority.pem")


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
        http(node, method, path, "private-value" if method == "PUT" else None, token)
    node.credentials.run("WRONG=wrong")
    http(node, "GET", "/dht/status", token="WRONG")
    get("localhost", node.port, "/dht/status")
    page = node.metrics()
    for method, _, _, result in requests:
        page.expect("dhtd_requests_total", 1, protocol="http", operation=method.lower(), result=result)
    reasons = ("no_token", "unknown_token", "prefix", "role", "tls_required")
    for reason in reasons:
        page.expect("dhtd_refused_total", 1, reason=reason)
    page.expect("dhtd_refused_total", len(reasons))
    page.expect("dhtd_forwarded_total", 0)


def check_redis_counts(node):
    clients = app, monitor = redis_py(node), redis_py(node, "MONITOR")
    commands = [(app, "set private-key private-value", "ok"), (app, "get private-key", "ok"),
                (app, "get absent", "not_found"), (app, "incr private-key", "rejected"),
                (app, "eval return(os.time()) 0", "rejected"), (monitor, "get private-key", "denied")]
    for client, command, _ in commands:
        with contextlib.suppress(redis.ResponseError):
            client.execute_command(*command.split())
    with contextlib.suppress(redis.ResponseError):
        app.pfadd("private-key", "private-value")
    page = node.metrics()
    page.expect("dhtd_unknown_commands_total", 1)
    for _, command, result in commands:
        page.expect("dhtd_requests_total", 1, protocol="redis", operation=command.split()[0], result=result)
    page.expect("dhtd_unknown_scripts_total", 1)
    page.expect("dhtd_refused_total", 2, reason="prefix")
    page.expect("dhtd_connections", 2, protocol="redis")
    node.wait_for_metric("dhtd_request_duration_seconds_count", page.sum("dhtd_requests_total", protocol="redis"),
                         protocol="redis")
    for client in clients:
        client.connection_pool.disconnect()
    node.wait_for_metric("dhtd_connections", 0, protocol="redis")
    node.wait_for_metric("dhtd_connections", 1, protocol="http")


def check_slow_log(node):
    """The log has a limit of lines, so requests are sent until a line appears."""
    def is_logged():
        http(node, "GET", "/kv/private-key")
        return all(re.search(rf"slow request: {what} took [\d.]+ ms", node.log()) for what in ("http get", "redis set"))

    wait_for("slow requests are logged", is_logged)
    for secret in ("private", node.credentials.environment["APP"]):
        require(secret not in node.log() + node.metrics().text, "the log or a metric has a key, a value or a token")


def check_expiry_and_eviction(node):
    for i in range(3):
        http(node, "PUT", f"/kv/short-{i}?ttl=0.05", "value")
    node.wait_for_metric("dhtd_expired_total", 3)
    node.wait_for_metric("dhtd_entries", 1)
    empty = node.metrics()
    empty.expect("dhtd_evicted_total", 0)
    empty.expect("dhtd_memory_limit_bytes", MEMORY_LIMIT)
    statuses = [http(node, "PUT", f"/kv/large-{i}", "x" * (MEMORY_LIMIT // 40))[0] for i in range(60)]

    def adds_up():
        page = node.metrics()
        return 0 < page.sum("dhtd_evicted_total") == 1 + statuses.count(201) - page.sum("dhtd_entries")

    wait_for("each entry is either kept or evicted", adds_up)
    node.metrics().expect("dhtd_requests_total", statuses.count(507), result="full")
    require(empty.sum("dhtd_memory_bytes") < node.metric("dhtd_memory_bytes") <= MEMORY_LIMIT, "wrong memory")


def check_exporter(servers, node):
    port, = free_ports(1)
    servers.launch("exporter",
                   ["prometheus-redis-exporter", f"-redis.addr=rediss://localhost:{node.port}", "-redis.user=monitor",
                    f"-tls-ca-cert-file={node.credentials.directory}/authority.pem",
                    f"-web.listen-address=127.0.0.1:{port}"],
                   variables={"REDIS_PASSWORD": node.credentials.environment["MONITOR"]})

    def scrape():
        return Page(get("127.0.0.1", port, "/metrics")[1])

    refused = node.metric("dhtd_refused_total")
    wait_for("redis_up is 1", lambda: scrape().values("redis_up") == [1])
    for theirs, ours in {"redis_db_keys": "dhtd_entries", "redis_memory_used_bytes": "dhtd_memory_bytes",
                         "redis_memory_max_bytes": "dhtd_memory_limit_bytes",
                         "redis_expired_keys_total": "dhtd_expired_total",
                         "redis_evicted_keys_total": "dhtd_evicted_total"}.items():
        wait_for(f"{theirs} equals {ours}", lambda: scrape().sum(theirs) == node.metric(ours))
    page = scrape()
    page.expect("redis_exporter_last_scrape_error", 0)
    page.expect("redis_keyspace_hits_total", 1)
    page.expect("redis_keyspace_misses_total", 1)
    page.expect("redis_commands_total", 1, cmd="set")
    page.expect("redis_instance_info", 1, role="master", maxmemory_policy="allkeys-lru")
    for name in ("connected_clients", "config_maxclients", "commands_processed_total", "memory_used_rss_bytes",
                 "commands_duration_seconds_total", "connections_received_total"):
        require(page.sum(f"redis_{name}") > 0, f"redis_{name} is 0")
    node.metrics().expect("dhtd_refused_total", refused)


def check_certificate(node):
    certificate = node.credentials.directory / "certificate.pem"

    def wait_for_expiry():
        line = subprocess.check_output(["openssl", "x509", "-noout", "-enddate", "-in", certificate], text=True)
        node.wait_for_metric("dhtd_certificate_expiry_timestamp_seconds",
                             ssl.cert_time_to_seconds(line.strip().split("=")[1]))

    wait_for_expiry()
    certificate.write_text("no certificate", encoding="utf-8")
    node.wait_for_metric("dhtd_credentials_refused", 1)
    node.credentials.run("cd $CREDENTIALS; openssl req -x509 -key key.pem -subj /CN=new -days 2 -out certificate.pem\n"
                         "cat certificate.pem >>authority.pem")
    node.access = node.credentials.login("MONITOR")
    wait_for_expiry()
    node.wait_for_metric("dhtd_credentials_refused", 0)


def check_single_node(servers, credentials):
    node = start_node(servers, credentials, "single", *free_ports(1), f"--max-memory={MEMORY_LIMIT}",
                      "--when-full=evict", "--slow=0.001ms")
    node.wait_for_metric("dhtd_ready", 1)
    check_http_counts(node)
    check_redis_counts(node)
    check_slow_log(node)
    check_expiry_and_eviction(node)
    check_exporter(servers, node)
    check_certificate(node)
    check_format(node.metrics())


class Prometheus:
    """Runs prometheus.yaml with other targets and shorter intervals."""

    def __init__(self, servers, credentials, port, node_ports):
        self.port = port
        directory = servers.directory
        config = yaml.safe_load((RECIPES / "prometheus.yaml").read_text(encoding="utf-8"))
        config["global"] = {"scrape_interval": "1s", "evaluation_interval": "250ms"}
        config["scrape_configs"][0]["static_configs"][0]["targets"] = [f"localhost:{port}" for port in node_ports]
        (directory / "prometheus.yaml").write_text(yaml.safe_dump(config), encoding="utf-8")
        (directory / "monitor.token").write_text(credentials.environment["MONITOR"] + "\n", encoding="utf-8")
        shutil.copy(RECIPES / "alerts.yaml", directory)
        shutil.copy(credentials.directory / "authority.pem", directory)
        servers.launch("prometheus", ["prometheus", f"--config.file={directory}/prometheus.yaml",
                                      f"--storage.tsdb.path={directory}/series",
                                      f"--web.listen-address=127.0.0.1:{port}"])

    def alerts(self):
        """The alerts whose condition holds now. Leaves out those that a slow or full machine, or a kill, may cause."""
        wait_for("Prometheus is ready", lambda: get("127.0.0.1", self.port, "/-/ready")[0] == 200)
        _, body = get("127.0.0.1", self.port, "/api/v1/alerts")
        names = {alert["labels"]["alertname"] for alert in json.loads(body)["data"]["alerts"]}
        return names - {"DhtdRequestsSlow", "DhtdRequestsFailing", "DhtdSpaceLow", "DhtdDiskSlow", "DhtdLinkBroken",
                        "DhtdMemberExcluded", "DhtdBackupMissing"}  # this test makes no backup

    def wait_for(self, *alerts):
        wait_for(f"the alerts are {alerts}", lambda: self.alerts() == set(alerts))


def check_healthy_cluster(nodes):
    for node in nodes:
        node.wait_for_metric("dhtd_members", 3, state="active")
        node.wait_for_metric("dhtd_voters_reachable", 3)
        node.wait_for_metric("dhtd_partitions", PARTITIONS, state="healthy")
        for metric in ("dhtd_ready", "dhtd_lease_held", "dhtd_has_leader"):
            node.wait_for_metric(metric, 1)
        node.wait_for_metric("dhtd_symptoms", 0)
        wait_for("the clocks agree", lambda: abs(node.metric("dhtd_clock_offset_seconds")) < 30)
        for i in range(10):
            wait_for("a write succeeds", lambda: http(node, "PUT", f"/db/key-{i}", "value")[0] == 200)

    def total(metric):
        return sum(node.metric(metric) for node in nodes)

    wait_for("each entry is counted once", lambda: total("dhtd_entries") == 10)
    wait_for("the maps agree", lambda: len({node.metric("dhtd_map_revision") for node in nodes}) == 1)
    require(total("dhtd_forwarded_total") > 0, "no request was forwarded")
    for name in ("request_duration", "replication_wait", "storage_sync", "peer_round_trip"):
        wait_for(f"{name} is measured", lambda: total(f"dhtd_{name}_seconds_sum") > 0)
        for page in map(Node.metrics, nodes):
            page.expect(f"dhtd_{name}_seconds_bucket", page.sum(f"dhtd_{name}_seconds_count"), le="+Inf")
    first = nodes[0]
    wait_for("the free space is that of the disk",
             lambda: 0.9 < first.metric("dhtd_storage_free_bytes") / shutil.disk_usage(first.log_path).free < 1.1)
    require("slow request" not in first.log(), "a request below the limit of --slow was logged")


def check_failures(nodes, prometheus):
    before = {node: node.metrics() for node in nodes}
    name = json.loads(http(nodes[0], "GET", "/dht/status")[1])["leader"]
    leader, second, last = sorted(nodes, key=lambda node: node.name != name)
    leader.kill()
    for metric in ("dhtd_leader_changes_total", "dhtd_map_revision"):
        wait_for(f"{metric} rises", lambda: last.metric(metric) > before[last].sum(metric))
    last.wait_for_metric("dhtd_members", 1, state="down")
    last.wait_for_metric("dhtd_voters_reachable", 2)
    wait_for("copies are missing", lambda: last.metric("dhtd_partitions", state="under_replicated") > 0)
    # After a stall of the machine the leader may have had an only copy. Then DhtdPartitionsUnserved holds, too.
    wait_for("the alerts of one lost node", lambda: {"DhtdNodeDown", "DhtdRedundancyLow"} <= prometheus.alerts())

    second.kill()
    for metric in ("dhtd_ready", "dhtd_lease_held", "dhtd_has_leader", "dhtd_voters_reachable"):
        last.wait_for_metric(metric, 0)
    last.wait_for_metric("dhtd_partitions", PARTITIONS, state="unserved")
    wait_for("a read is refused", lambda: http(last, "GET", "/kv/key-0")[0] == 503)
    last.metrics().expect("dhtd_requests_total", 1, protocol="http", operation="get", result="unavailable")
    prometheus.wait_for("DhtdNodeDown", "DhtdNoLeader")


def check_cluster(servers, credentials):
    prometheus_port, *ports = free_ports(4)
    prometheus = Prometheus(servers, credentials, prometheus_port, ports)

    # Two running nodes lack copies only if an entry has two. Of three copies they would have all that they can hold.
    def start(name, port):
        return start_node(servers, credentials, name, port, join_option(ports, "localhost"), "--return-patience=3600",
                          "--slow=3600s", "--replicas=2", on_disk=True)

    first = start("a", ports[0])
    without_cluster = first.metrics()
    check_format(without_cluster)
    without_cluster.expect("dhtd_has_leader", 0)
    with contextlib.suppress(redis.ResponseError):
        redis_py(first).get("key")
    first.metrics().expect("dhtd_requests_total", 1, protocol="redis", operation="get", result="unavailable")
    prometheus.wait_for("DhtdNodeDown", "DhtdNoLeader")

    nodes = [first, start("b", ports[1]), start("c", ports[2])]
    check_healthy_cluster(nodes)
    check_format(first.metrics())
    check_names(first.metrics())
    prometheus.wait_for()
    check_failures(nodes, prometheus)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for check in (check_single_node, check_cluster):
        with protected_servers(sys.argv[1]) as (servers, credentials):
            check(servers, credentials)


if __name__ == "__main__":
    main()
