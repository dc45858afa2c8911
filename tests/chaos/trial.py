"""A cluster under load in a private network: what a fault can do to it, and what a fault can expect of it."""
import contextlib
import random
import signal
import time

import disks
import network
import processes
from harness import now_s, require, say, wait_for
from monitor import Monitor
from probe import Probe, is_steady, longest_wait_s
from queues import QueueWorkload
from workload import Workload

PORT = 9876
CLIENT_PAUSE_S = 0.15
# An excluded member that has relapsed often returns after this time.
LONGEST_EXCLUSION_LEASES = 64
SHOWN_FIELDS = "cluster", "ready", "leader", "voters", "partitions", "symptoms", "outage"


class Trial:
    """An expectation that fails is added to `errors`, and the trial goes on, so that wrong answers show, too."""

    def __init__(self, options, nodes, private_network):
        self.options = options
        self.nodes = nodes
        self.lease_s = options.lease / 1000
        self.rng = random.Random(options.seed)
        self.errors = []
        self.workload = Workload(nodes, options.seed, CLIENT_PAUSE_S)
        self.queues = QueueWorkload(nodes, CLIENT_PAUSE_S)
        self.monitor = Monitor(nodes)
        self._network = private_network
        self._fault_begin_s = 0

    def others(self, *nodes):
        return [node for node in self.nodes if node not in nodes]

    def cast(self):
        """The leader, and then the other nodes in random order."""
        leader = wait_for("a leader is known", lambda: processes.leader_of(self.nodes))
        return [leader, *self.rng.sample(self.others(leader), len(self.nodes) - 1)]

    def hold(self, leases):
        time.sleep(leases * self.lease_s)

    # Faults

    def drop(self, what, rules):
        """Replaces the present faults of the network."""
        self._network.drop(rules)
        self._announce(what)

    def isolate(self, *nodes):
        self.drop(f"cut off {list(nodes)}", network.between(nodes, self.others(*nodes)))

    def delay_syncs(self, nodes, delay_s):
        for node in nodes:
            disks.delay_syncs(node, delay_s)
        self._announce(f"syncs of {nodes} " + ("hang" if delay_s == disks.FOREVER_S else f"take {delay_s:g} s"))

    def pause(self, node):
        node.process.send_signal(signal.SIGSTOP)
        self._announce(f"SIGSTOP {node}")

    def kill(self, node):
        node.kill()
        self._announce(f"kill -9 {node}")

    def start(self, node):
        with self._network.at(node.host):
            node.start()

    def repair(self):
        """Ends all faults."""
        self.drop("no fault", [])
        for node in self.nodes:
            disks.repair(node)
            if node.must_run:
                node.process.send_signal(signal.SIGCONT)
            else:
                self.start(node)

    def _announce(self, what):
        self._fault_begin_s = now_s()
        say(what)

    # Expectations

    def wait(self, condition, limit_s):
        """Returns the first true result of `condition`, or its last result."""
        give_up_s = now_s() + limit_s
        while not (result := condition()) and now_s() < give_up_s:
            for node in self.nodes:
                node.require_no_exit()
            time.sleep(0.3)
        return result

    def expect(self, what, condition, extra_s=0):
        limit_s = self.options.patience + extra_s
        result = self.wait(condition, limit_s)
        if result:
            say(f"  {what}")
        else:
            self.fail(f"not within {limit_s:g} s: {what}")
        return result

    def fail(self, message):
        self.errors.append(message)
        say(f"  FAILED: {message}")
        for node in self.nodes:
            status = node.status()
            say(f"    {node}: { {field: status[field] for field in SHOWN_FIELDS if field in status} }")

    def expect_service(self, groups, limit_leases):
        """Expects that all nodes of one of the groups serve all keys steadily. Returns that group, or None.

        The limit applies with --strict. None means no limit.
        """
        probed = {node for group in groups for node in group}
        with contextlib.closing(Probe(probed, len(self.nodes), self.lease_s)) as probe:
            def serving_group():
                return next((group for group in groups if all(is_steady(probe.rounds[node]) for node in group)), None)

            group = self.expect(f"{' or '.join(map(str, groups))} serve all keys", serving_group)
        if group:
            leases = max(longest_wait_s(probe.rounds[node]) for node in group) / self.lease_s
            say(f"  outage: {leases:.1f} leases")
            if self.options.strict and limit_leases and leases > limit_leases:
                self.fail(f"the outage of {leases:.1f} leases is longer than {limit_leases}")
        return group

    def expect_copies(self, nodes):
        return self.expect(f"{nodes} have all copies",
                           lambda: all(processes.has_all_copies(node.status()) for node in nodes))

    def expect_down(self, node):
        self.expect(f"the status lists {node} as down",
                    lambda: any(node.name in processes.members_in(other.status(), "down")
                                for other in self.others(node)))

    def expect_not_ready(self, node):
        self.expect(f"/readyz of {node} fails", lambda: node.get("/readyz") is None)

    def expect_symptom(self, what, matches):
        self.expect(f"the status names {what}",
                    lambda: any(map(matches, self.monitor.symptoms_since(self._fault_begin_s))))

    def expect_health(self):
        """In a mix the health must last, because a new leader lists no symptom until the members have reported."""
        hold_s = self.lease_s if self.options.minutes else 0
        return self.expect("all members are ready, and have all copies",
                           lambda: not self.wait(lambda: not processes.is_healthy(self.nodes), hold_s),
                           LONGEST_EXCLUSION_LEASES * self.lease_s if self.options.minutes else 0)


@contextlib.contextmanager
def running(options):
    """Yields a trial with a healthy cluster. In the end it checks the answers, and exits if anything has failed."""
    private_network = network.Network(len(options.zones))
    with (processes.running(options.dhtd, options.lease, options.partitions, options.disk, options.zones,
                            [(host, PORT) for host in private_network.hosts], options.logs) as nodes,
          disks.prepared(nodes) if options.disk else contextlib.nullcontext()):
        trial = Trial(options, nodes, private_network)
        for node in nodes:
            # The clients and the other nodes are not on loopback.
            node.options.append("--insecure")
            if options.replicas:
                node.options.append(f"--replicas={options.replicas}")
            trial.start(node)
        wait_for("the nodes form a cluster", lambda: processes.is_healthy(nodes))
        trial.workload.start()
        trial.queues.start()
        trial.hold(1)
        yield trial
        errors = trial.errors + trial.monitor.finish() + trial.workload.finish() + trial.queues.finish()
        require(not errors, "\n  ".join([f"{len(errors)} errors", *errors[:12]]))
