"""Conditions in which all members are healthy, so that none may be excluded or marked down."""
import contextlib
import time

from clients import OutcomeUnknownError, RedisClient, RefusedError
from harness import now_s, require, resp, say
from harness.workers import Workers
from network import one_way, share

CONNECTIONS_PER_NODE = 4
PIPELINE_COMMANDS = 500


@contextlib.contextmanager
def full_load(trial):
    """Pipelines of writes without a pause. They are encoded once, so most of the CPU time goes to the nodes."""
    counts = {}

    def flood(client, pipeline):
        try:
            counts[client] += client.exchange(pipeline, PIPELINE_COMMANDS).count("OK")
        except (RefusedError, OutcomeUnknownError):
            time.sleep(0.1)

    workers = Workers()
    for number, node in enumerate(trial.nodes * CONNECTIONS_PER_NODE):
        pipeline = b"".join(resp.encode("SET", f"load-{number}-{key}", "x" * 200) for key in range(PIPELINE_COMMANDS))
        client = RedisClient(node)
        counts[client] = 0
        workers.repeat(0, flood, client, pipeline)
    begin_s = now_s()
    yield
    workers.stop()
    trial.errors += workers.errors
    say(f"load: {sum(counts.values()) / (now_s() - begin_s):.0f} writes per second")


@contextlib.contextmanager
def packet_loss(trial):
    trial.drop("drop 5 % of all packets", share(5, one_way(trial.nodes, trial.nodes)))
    yield
    trial.repair()


CONDITIONS = {"load": full_load, "loss": packet_loss}


def run(trial, condition, duration_s):
    require("symptoms" in trial.nodes[0].status(), "this dhtd reports no symptoms, so an exclusion would not show")
    with CONDITIONS[condition](trial):
        trial.wait(lambda: False, duration_s)
    trial.expect_health()
    symptoms = trial.monitor.symptoms_since(0)
    say(f"symptoms: {[' '.join(filter(None, symptom)) for symptom in symptoms]}")
    logs = [node.log() for node in trial.nodes]
    marked_down = {node: max(log.count(f"{node} at {node.host}:{node.port} is down") for log in logs)
                   for node in trial.nodes}
    say(f"times marked down: {marked_down}")
    elections = max(log.count(" leads the cluster") for log in logs)
    say(f"changes of the leader: {elections}")
    if any(marked_down.values()) or (elections and condition == "load"):
        trial.fail("a healthy member was marked down, or replaced as the leader")
    for name in sorted({symptom.node for symptom in symptoms if symptom.kind == "excluded"}):
        trial.fail(f"{name} was excluded, although it is healthy")
