"""The table that says where, and with which programs, the page was measured."""
import os
import platform
import re
import subprocess
from pathlib import Path
from typing import Any


def version_of(program: str) -> str:
    try:
        output = subprocess.check_output([program, "--version"], text=True)
    except (OSError, subprocess.CalledProcessError):
        return "missing"
    return next(iter(re.findall(r"\d+\.\d+\.\d+", output)), "unknown")


def machine_table(bench: Any) -> str:
    cpu = dict(re.findall(r"^(.*?)\t*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.MULTILINE))
    speed = f" at {float(cpu['cpu MHz']) / 1000:.1f} GHz" if "cpu MHz" in cpu else ""
    virtual = "virtual, " if "hypervisor" in cpu.get("flags", "") else ""
    programs = {bench.programs.redis_name: bench.programs.redis_server, "Kvrocks": "kvrocks", "etcd": "etcd"}
    return (f"| | |\n|---|---|\n| machine | {virtual}{os.cpu_count()} cores, {cpu.get('model name', '')}{speed}, "
            f"{platform.freedesktop_os_release()['PRETTY_NAME']} |\n"
            f"| other servers | {', '.join(f'{name} {version_of(path)}' for name, path in programs.items())} |\n"
            f"| keys | {bench.turn_keys:,}, but {bench.zipf_keys:,} in the production cluster |\n"
            f"| a turn of requests | {bench.turn_seconds * 1000:.0f} ms |\n")
