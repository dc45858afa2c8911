"""Says which steps of the release command a change of a file needs. Each change also needs all steps of CI."""
import dataclasses
import re
from pathlib import Path


def matches(pattern: str, path: str) -> bool:
    """A pattern names a file, or a folder with all below it. `*` stays within one name, and `**` does not."""
    expression = re.escape(pattern).replace(r"\*\*", ".*").replace(r"\*", "[^/]*")
    return re.fullmatch(f"{expression}(/.*)?", path, re.DOTALL) is not None


def below(folder: str, *names: str) -> tuple[str, ...]:
    return tuple(f"{folder}/{name}" for name in names)


@dataclasses.dataclass(frozen=True)
class Rule:
    steps: tuple[str, ...]
    patterns: tuple[str, ...]
    # The rule applies only to files with this text.
    containing: str | None = None

    def applies_to(self, root: Path, path: str) -> bool:
        if not any(matches(pattern, path) for pattern in self.patterns):
            return False
        file = root / path
        return self.containing is None or (file.is_file() and self.containing.encode() in file.read_bytes())


CORE = "libdht/src"
SERVER = "libdht/server/src"

# All rules that apply to a file count. A file to which none applies needs every step.
RULES = (
    Rule(("planted",), (*below("libdht", "src", "include", "server", "testing"), "tests/sim")),
    Rule(("chaos", "long", "upgrade_long"),
         below(CORE, "agreement", "leader", "lease", "map", "membership", "node", "plan", "replica")),
    Rule(("tsan",), (*below(CORE, "net", "node", "replica"), "libdht/rocksdb", f"{SERVER}/listener")),
    # The code that parses input.
    Rule(("fuzz",), (*below(CORE, "codec", "wire", "client_server"), *below(SERVER, "http", "redis"),
                     "apps/dht/import", "tests/fuzz")),
    Rule(("chaos", "asan_processes", "macos", "arm64"), below(CORE, "net")),
    Rule(("upgrade_long",), (*below(CORE, "codec", "wire"), "tests/upgrade")),
    Rule(("asan_gcc",), ("libdht/**.cc", "libdht/**.h"), containing="co_await"),
    Rule(("asan_gcc",), (f"{CORE}/base/task.h",)),
    Rule(("long", "planted", "rocksdb", "upgrade_long"), ("libdht/rocksdb",)),
    Rule(("asan_processes",), ("libdht/server", "apps/dhtd", "apps/dht")),
    Rule(("long",), (*below(SERVER, "config", "lifecycle", "listener"), "apps/dhtd", "tests/integration")),
    Rule(("deploy_long",), ("examples/deploy", "tests/deploy", f"{SERVER}/lifecycle",
                            *below("apps/dht", "**backup*", "**restore*", "**export*", "**import.cc", "**snapshot*"))),
    Rule(("kubernetes",), ("examples/deploy/kubernetes*", "tests/kubernetes",
                           *below(f"{CORE}/membership", "**join*", "**probes*"))),
    Rule(("redis_long",), (*below(SERVER, "redis", "lua"), "examples/migration", *below("tests", "jobs", "redis"))),
    Rule(("security_long",), (*below(SERVER, "access", "http", "listener"), "libdht/gnutls", "tests/security")),
    Rule(("ui_long",), (f"{SERVER}/ui", "tests/ui")),
    Rule(("chaos",), below("tests", "chaos", "failover")),
    Rule(("disks",), ("libdht/rocksdb", *below(CORE, "leader", "membership"), "tests/disks")),
    Rule(("files", "subproject", "macos"), ("meson.build", "meson_options.txt", "libdht/**meson.build")),
    Rule(("subproject",), ("libdht/cmake", "libdht/exports.map", "subprojects", "tests/consumer")),
    Rule(("debian13",), ("apps/quickstart.sh", "tests/install.sh", "tests/install_gcc.sh")),
    Rule(("debian13", "macos", "arm64", "rocksdb", "newest"), ("tests/systems",)),
    Rule(("pgo", "first_year", "subproject"), ("tests/package",)),
    Rule(("files", "headers"), ("tests/structure",)),
    Rule(("bench", "benchmarks"), ("tests/bench",)),
    # CI is enough for these.
    Rule((), (".ci", ".clang-*", ".gitignore", ".mypy.ini", ".ruff.toml", ".shellcheckrc", "*.md", "LICENSE",
              "libdht/doc", "examples", *below("apps", "*.cc", "*.h", "meson.build"),
              *below("tests", "*.cc", "*.h", "*.ini", "*.sh", "meson.build", "compatibility", "docs", "harness", "lint",
                     "runner", "scenario", "soak", "tool", "unit"))),
)
