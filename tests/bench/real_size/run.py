#!/usr/bin/env python3
"""Takes three durable nodes through restarts, four kills, a long absence, a new disk, a join, a leave and an export,
under a load of 200 requests a second that checks its values. Values do not compress. Seven of eight have 1 kB; the
others have 32 kB, and are four fifths of the bytes. The load and the overwrites use values of 1 kB.

    seconds        until all copies are in place, in even shares
    sent MB        TCP payload between the nodes. That of "restart" includes the overwrites
    written MB     by all nodes, including the flushes and compactions that follow the step
    peak MiB       resident memory of the largest node
    longest ms     of a request, with its wait behind the client's earlier requests; likewise p99
    one call ms    the longest request without that wait
    lapsed leases  of running nodes; these fail nothing

The rates of "load alone" are subtracted from the bytes of later steps. The data is kept in TMPDIR, which must be on a
disk and have room for five times the largest size.

Then one node gets millions of entries of 16 bytes, and is read with several sizes of --cache. --gigabytes or
--millions without a number leaves its part out.

The exit code is 1 after a wrong value, a failed request that no kill explains, a node that ends by itself or badly,
memory over twice the default --cache and the added write buffers, a catch-up of over three times the missed bytes, a
node that writes over twice its data after a join, bytes that grow faster than the data, a read of a small entry that
takes over 32 KiB, or a missed target of --pace.
"""
import contextlib
import signal
import sys

from access import Access
from bench import Bench
from cluster import Cluster
from entries import Keys
from harness.nodes import Servers
from harness.site import Site
from load import Load
from pace import pace
from report import Figures, Verdict, print_heading, report_growth
from settings import MB, Settings, parse_settings
from small_entries import run_small_entries
from steps import STEPS, fill
from table import Table

# A wait fails after this time, plus the time to move the whole table at the slowest rate.
LEAST_TIMEOUT_SECONDS = 120
SLOWEST_BYTES_PER_SECOND = 4 * MB
ENDING_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


def exit_on_signal(number: int, _: object) -> None:
    """Unwinds the stack, which ends the processes and removes the data. A second signal must not interrupt this."""
    for each in ENDING_SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    sys.exit(128 + number)


def run_steps(bench: Bench) -> None:
    fill(bench)
    for name in bench.settings.steps:
        (STEPS | {"pace": pace})[name](bench)
    bench.cluster.set_load(False)
    bench.check_requests("after the last step")


def run_size(settings: Settings, gigabytes: float, verdict: Verdict) -> dict[str, Figures]:
    keys = Keys(gigabytes * 1e9, settings.has_large_values)
    timeout = LEAST_TIMEOUT_SECONDS + keys.bytes / SLOWEST_BYTES_PER_SECOND
    logs = settings.logs / f"{gigabytes:g}GB" if settings.logs else None
    with Servers(settings.dhtd, logs=logs, patience=timeout) as servers:
        site = Site(servers) if settings.is_production else None
        access = Access(site.token, site.authority) if site else Access()
        load = servers.enter_context(contextlib.closing(Load(keys, access)))
        cluster = Cluster(servers, site, settings.node_options, load)
        bench = Bench(settings, Table(keys, access), servers, cluster, load, verdict)
        print_heading(f"{gigabytes:g} GB")
        run_steps(bench)
    return bench.figures


def main() -> int:
    settings = parse_settings(__doc__, list(STEPS))
    for number in ENDING_SIGNALS:
        signal.signal(number, exit_on_signal)
    verdict = Verdict()
    results = {}
    for gigabytes in settings.gigabytes:
        verdict.context = f"{gigabytes:g} GB, "
        results[gigabytes] = run_size(settings, gigabytes, verdict)
    verdict.context = ""
    if len(results) > 1:
        report_growth(results, verdict)
    run_small_entries(settings.dhtd, settings.millions, verdict)
    print("", *(f"FAILED: {failure}" for failure in verdict.failures), sep="\n")
    print(f"{len(verdict.failures)} checks have failed." if verdict.failures else "All checks have passed.")
    return 1 if verdict.failures else 0


if __name__ == "__main__":
    sys.exit(main())
