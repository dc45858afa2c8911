"""Breaks links, disks and processes of real dhtd nodes under load. Run it through check.sh.

Without --fault, --minutes and --false-alarm, each fault runs once in a cluster of its own.
"""
import argparse
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import false_alarm
import trial as trials
from faults import DEFAULT_PARTITIONS, FAULTS
from harness import now_s, say

# The faults mostly wait, so several clusters run at a time.
DEFAULT_JOBS = 4
DEFAULT_LEASE_MS = 1000
# In memory a crash loses data if a busy machine has just cost another member its lease.
MEMORY_LEASE_MS = 2000


def parse_options():
    faults = "\n".join(f"  {name:29}{fault.inject.__doc__}" for name, fault in FAULTS.items())
    parser = argparse.ArgumentParser(prog="check.sh", description=__doc__, epilog=f"faults:\n{faults}",
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--dhtd", required=True, help=argparse.SUPPRESS)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--fault", choices=FAULTS, metavar="NAME", help="only this fault")
    mode.add_argument("--false-alarm", choices=false_alarm.CONDITIONS,
                      help="full load or 5 %% packet loss, for --minutes: no member may be excluded")
    parser.add_argument("--minutes", type=float, default=0,
                        help="inject random faults, or --fault, into one cluster for this time")
    parser.add_argument("--seed", type=int, default=1, help="fixes the random choices, but not the timing")
    parser.add_argument("--disk", action="store_true", help="use data directories, as the faults of disks always do")
    parser.add_argument("--strict", action="store_true",
                        help="limit an outage to three leases, or five if the leader is sick; needs an idle machine")
    parser.add_argument("--lease", type=int, metavar="MS",
                        help=f"default: {DEFAULT_LEASE_MS}, but {MEMORY_LEASE_MS} for faults in memory")
    parser.add_argument("--partitions", type=int, help=f"default: {DEFAULT_PARTITIONS}, but fewer for most faults")
    parser.add_argument("--zones", metavar="LETTERS", help="the zone of each node, such as aab for three nodes")
    parser.add_argument("--replicas", type=int, help="default: that of dhtd, but 2 for some faults")
    parser.add_argument("--patience", type=float, default=60, metavar="SECONDS", help="for each expected event")
    parser.add_argument("--jobs", type=int, default=DEFAULT_JOBS, help="clusters at a time")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIRECTORY", help="keep the nodes' logs there")
    options = parser.parse_args()
    if options.false_alarm and not options.minutes:
        parser.error("--false-alarm needs --minutes")
    if options.zones and len(options.zones) < 3:
        parser.error("--zones needs at least three letters")
    if options.fault and options.disk and FAULTS[options.fault].storage == "memory":
        parser.error(f"{options.fault} is a fault of clusters in memory")
    return options


def names_of_faults(on_disk):
    return [name for name, fault in FAULTS.items() if fault.storage != ("memory" if on_disk else "disk")]


def run_each_fault(options):
    def run(name):
        logs = [f"--logs={options.logs / name}"] if options.logs else []
        result = subprocess.run([sys.executable, "-B", *sys.argv, f"--fault={name}", *logs], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(f"{result.stdout}{name}: {'FAILED' if result.returncode else 'OK'}\n", flush=True)
        return result.returncode

    names = names_of_faults(on_disk=True) if options.disk else list(FAULTS)
    with ThreadPoolExecutor(options.jobs) as pool:
        failed = [name for name, code in zip(names, pool.map(run, names), strict=True) if code]
    if failed:
        sys.exit(f"{len(failed)} of {len(names)} faults FAILED: {' '.join(failed)}")


def inject_faults(trial, names, duration_s):
    """Injects at least one fault. All faults occur, in random order, before one is repeated."""
    end_s = now_s() + duration_s
    while True:
        for name in trial.rng.sample(names, len(names)):
            say(f"== {name}")
            FAULTS[name].inject(trial)
            trial.repair()
            if not trial.expect_health() or now_s() >= end_s:
                return


def main():
    options = parse_options()
    if not options.fault and not options.minutes:
        run_each_fault(options)
        return
    fault = FAULTS.get(options.fault)
    options.disk = options.disk or (fault is not None and fault.storage == "disk")
    options.zones = options.zones or (fault.zones if fault else "abc" if options.false_alarm else "aabbc")
    options.partitions = options.partitions or (fault.partitions if fault else DEFAULT_PARTITIONS)
    options.replicas = options.replicas or (fault.replicas if fault else None)
    options.lease = options.lease or (DEFAULT_LEASE_MS if options.disk or options.false_alarm else MEMORY_LEASE_MS)
    with trials.running(options) as trial:
        if options.false_alarm:
            false_alarm.run(trial, options.false_alarm, options.minutes * 60)
        else:
            inject_faults(trial, [options.fault] if fault else names_of_faults(options.disk), options.minutes * 60)
    say("no wrong answer, and all expectations are met")


if __name__ == "__main__":
    main()
