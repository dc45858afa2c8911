"""The steps of tests/run.sh, and the builds that they use. A step is a choice of Meson tests."""
import dataclasses

# All builds compile the files of a target as one. That takes half the time, and finds each name that is defined twice.
COMMON = ("-Dwerror=true", "-Dunity=on", "-Dunity_size=1000", "-Dtests=true")
# -O1: as the sanitizers' manuals recommend. -g1, below: a report needs no more than line numbers.
SANITIZED = (*COMMON, "--buildtype=plain", "-Doptimization=1", "-Dexamples=false", "-Dbench=disabled",
             "-Dprivate_asio=false")


@dataclasses.dataclass(frozen=True)
class Build:
    name: str
    options: tuple[str, ...]
    timeout_multiplier: int

    @property
    def directory(self) -> str:
        return f"build/{self.name}"


# The Debian package is made from this build, so it has Debian's prefix.
RELEASE = Build("release", (*COMMON, "--native-file=tests/gcc.ini", "--buildtype=release", "--prefix=/usr",
                            "-Dexamples=true", "-Dall_checks=true"), 2)
# Built by clang, so that both compilers see every file. Undefined behaviour must end the program, or the test would
# pass. The check vptr opens pipes, and so reports false errors in the test that runs out of file descriptors.
ASAN = Build("asan", (*SANITIZED, "--native-file=tests/clang.ini", "-Db_sanitize=address,undefined", "-Db_lundef=false",
                      "-Dcpp_args=-g1 -fno-sanitize=vptr -fno-sanitize-recover=all"), 8)
# A build of its own, because the fuzzer's instrumentation slows all other tests down.
FUZZ = Build("fuzz", (*ASAN.options, "-Dfuzz=true"), 8)
TSAN = Build("tsan", (*SANITIZED, "--native-file=tests/gcc.ini", "-Db_sanitize=thread", "-Dcpp_args=-g1"), 8)
# Each compiler has its own code for the temporaries of coroutines, and users get that of g++.
ASAN_GCC = Build("asan_gcc", (*SANITIZED, "--native-file=tests/gcc.ini", "-Db_sanitize=address", "-Dcpp_args=-g1"), 8)
BUILDS = (RELEASE, ASAN, FUZZ, TSAN, ASAN_GCC)


@dataclasses.dataclass(frozen=True)
class Step:
    """The tests of the Meson suite with the step's name. The first step of a build takes those of no other step."""
    name: str
    summary: str
    build: Build = RELEASE
    # Tests outside this suite are not run.
    within: str | None = None
    # These replace the step's name as the name of its suite.
    suites: tuple[str, ...] = ()


BASIC = Step("basic", "g++, warnings as errors: unit tests, scenarios, a short campaign, and some real processes")
BENCHMARKS = Step("benchmarks", "the benchmarks of real processes, briefly, one at a time")

EACH_CHANGE = (
    BASIC,
    Step("sim", "more seeds of the simulator, large clusters, and the register of the voters"),
    Step("integration", "real processes that crash, fail over, stop and restart"),
    Step("tool", "the command dht, against real nodes"),
    Step("examples", "the examples"),
    Step("compatibility", "the stored data of each release; the recorded bytes and the examples of the last one"),
    Step("counts", "the instructions and system calls of a request, compared with the recorded ones"),
    Step("lint", "clang-format on all files; clang-tidy, shellcheck, ruff, eslint and mypy on new ones"),
    Step("manual", "the quickstart, the commands of the README and the tutorial, and the API reference"),
    Step("deploy", "the short form: the production guide, the metrics and alerts, and requests through proxies"),
    Step("redis", "the short form: answers and events compared with redis-server and Valkey; two job libraries"),
    Step("security", "the short form: credentials and attacks, on real nodes"),
    Step("ui", "the short form: keys and tokens on the page at /ui/, in Chromium"),
    Step("upgrade", "the short form: clusters of the last release, upgraded node by node, and the protocol's gate"),
    Step("package", "programs with the installed static libraries; as root, a cluster from the Debian package",
         suites=("package", "consumer")),
    Step("asan", "unit tests, scenarios and the simulator under the address and undefined behaviour sanitizers", ASAN),
)
BEFORE_A_RELEASE = (
    Step("campaign", "long campaigns of the simulator"),
    Step("long", "long tests of real processes and disks"),
    Step("chaos", "broken links, disks and processes in real clusters"),
    Step("disks", "each fault in each file of a data directory, in real clusters under a checked load"),
    Step("deploy_long", "the recipes for containers and backups, zones, and restarts behind HAProxy"),
    Step("kubernetes", "as root, the recipe for Kubernetes under its real controllers; needs micromamba"),
    Step("redis_long", "more random commands, real clients and job libraries, Traefik, Sentinel, the copy from Redis"),
    Step("security_long", "overload, and the rotation of credentials"),
    Step("ui_long", "the cluster, its activity and watches on the page at /ui/"),
    Step("planted", "each planted bug must be found, with its expected finding"),
    Step("tsan", "the tests with several threads, under the thread sanitizer", TSAN, within="threads"),
    Step("fuzz", "each fuzz target, for a fixed number of inputs", FUZZ, within="fuzz"),
    Step("fuzz_long", "each fuzz target for a minute, with a new seed", FUZZ),
    Step("files", "each file of libdht compiles by itself, as in a build with default options"),
    Step("subproject", "libdht as a Meson subproject and by FetchContent, built by clang; the shared libraries"),
    Step("pgo", "the profile-guided Debian package; as root, a cluster from it"),
    Step("first_year", "as root, an operator's first year and its slips, on hosts with systemd and ssh"),
    Step("debian13", "as root, the quickstart in a bare Debian 13; needs micromamba"),
    Step("macos", "client, node and fakes compile and link for macOS; needs micromamba"),
    Step("arm64", "their unit tests under qemu, with musl and libc++; the server compiles; needs micromamba"),
    Step("rocksdb", "the durable storage with other versions of RocksDB; needs micromamba"),
    Step("newest", "libraries, server and tool compile with the newest g++ and libraries; needs micromamba"),
    Step("upgrade_long", "upgrades from each least version, in memory, on disk, and of a cluster of make-cluster"),
    Step("asan_long", "the long tests and scenarios, as in the step asan", ASAN, suites=("long",)),
    Step("asan_processes", "dhtd and dht as real processes, as in the step asan", ASAN,
         suites=("integration", "tool", "processes")),
    Step("asan_gcc", "the simulator, and so the coroutines, under the address sanitizer of g++", ASAN_GCC,
         within="asan_gcc"),
    Step("tsan_long", "the long tests with several threads, as in the step tsan", TSAN, within="threads",
         suites=("long",)),
    Step("headers", "each public header compiles by itself"),
    Step("bench", "each microbenchmark, briefly"),
    BENCHMARKS,
)
STEPS = (*EACH_CHANGE, *BEFORE_A_RELEASE)
GROUPS = {"all": EACH_CHANGE, "prerelease": BEFORE_A_RELEASE}

# No test of these steps reads a *.md file, so they stay passed when only the manual changes.
WITHOUT_THE_MANUAL = frozenset({"campaign", "long", "chaos", "redis_long", "security_long", "planted", "fuzz",
                                "fuzz_long", "files", "debian13", "macos", "arm64", "rocksdb", "newest",
                                "upgrade_long", "asan_long", "asan_gcc", "tsan_long", "headers", "bench", "disks",
                                "kubernetes"})
# These steps need their packages already for their build.
BUILT_WITH_PACKAGES = frozenset({"upgrade", "upgrade_long"})

# The tests of these suites run real processes, and mostly wait for them.
WAITING_SUITES = frozenset({"integration", "tool", "deploy", "redis", "security", "ui", "chaos", "upgrade",
                            "upgrade_long", "debian", "deploy_long", "redis_long", "security_long", "ui_long",
                            "disks"})


def step_of(build: Build, suites: frozenset[str]) -> Step | None:
    """Returns the one step that runs a test, so a test with a new suite cannot be forgotten."""
    of_build = [step for step in STEPS if step.build == build]
    named = [step for step in of_build if not suites.isdisjoint(step.suites or [step.name])]
    # The suite "long" takes a test out of any other step.
    step = min(named, key=lambda step: "long" not in (step.name, *step.suites), default=of_build[0])
    return step if step.within is None or step.within in suites else None


def describe() -> str:
    width = max(len(step.name) for step in STEPS)
    return "\n\n".join(f"steps of '{group}':\n" + "\n".join(f"  {step.name:{width}}  {step.summary}" for step in steps)
                       for group, steps in GROUPS.items())
