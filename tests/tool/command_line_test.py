"""Wrong usage, the manual pages and the completion for bash."""
import http.server
import re
import subprocess
import threading
import unittest

from tool_case import BAD_FILE, BAD_USAGE, DHT, DHTD, HOST, NOWHERE, REFUSED, UNAVAILABLE, ToolTest, address


def output_of(*command):
    return subprocess.check_output(command, text=True)


def complete(line):
    script = 'source <("$0" --bash-completion); compopt() { echo files; }; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1));' \
             '_dht dht "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[@]}"'
    return output_of("bash", "-c", script, DHT, *line.split(" ")).split()


class CommandLine(ToolTest):

    def test_wrong_usage_is_explained(self):
        for line, says in {"": "dht --help", "stats": "'stats'", "get": "KEY is required", "get a b": "'b'",
                           "plan": "dht plan --help", "join nowhere": "HOST:PORT", "-s a/b status": "HOST:PORT",
                           "import f --if older": "newer", "status --timeout nan": "seconds",
                           "put k ++": "Write --", "put k -hello": "Write --", "del -home": "Write --",
                           "lock k": "KEY -- COMMAND", "lock k ls": "write --", "lock k --ttl 0 -- ls": "--ttl",
                           "help frobnicate": "dht --help", "watch k --prefix p": "--prefix",
                           "watch k --from t": "--prefix", "watch": "--prefix"}.items():
            self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says=says)

    def test_a_command_that_has_not_run_does_not_succeed(self):
        for line in ("put k --version", "put k v --version 5", "put k --help", "del k -h", "get -h localhost k",
                     "get --man", "put k --bash-completion", "--version del k", "plan join --version", "put -5 -h",
                     "lock k --version", "lock --no-such k ls --help"):
            with self.subTest(line):
                self.assertEqual(self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says="write '--' before it"), b"")
        for line, begin in {"--version": "dht ", "-q --version": "dht ", "put --ttl 5 -h": "Store a value"}.items():
            self.assertTrue(output_of(DHT, *line.split()).startswith(begin), line)
        node = self.node()
        self.dht(node, "put", "k", "--", "--version")
        self.assertEqual(self.dht(node, "get", "k"), b"--version")

    def test_no_word_after_the_dashes_is_an_option(self):
        for line in ("put k v -- --version", "del k -- --version", "put k v -- -h", "put k v -- -q", "put k v -- ++",
                     "put k v -- --", "get k -- x --man", "del k -- --timeout=5", "add k -5 -- --version",
                     "put k -- v --help", "status -- --help", "-- put k --version", "plan -- join --version",
                     "plan leave a -- --version"):
            with self.subTest(line):
                self.assertEqual(self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says="understood after '--'"), b"")
        self.dht(NOWHERE, "put", "k", "--tll=5", "--", "-v", code=BAD_USAGE, says="'--ttl'")
        node = self.node()
        self.dht(node, "put", "--", "--help", "-q")
        self.dht(node, "put", "k", "v", "--")
        self.assertEqual(self.entries(node), {b"--help\t-q", b"k\tv"})
        self.dht(node, "plan", "leave", "--", "a", "--version", code=REFUSED, says="No member")

    def test_help_runs_no_command(self):
        node = self.node()
        self.dht(node, "put", "--", "--help", "v")
        for line in ("help put -- k", "help -- put"):
            self.assertTrue(self.dht(node, *line.split()).startswith(b"Store a value"), line)
        self.dht(node, "help", "del", "--prefix", code=BAD_USAGE, says="--prefix")
        self.assertEqual(self.entries(node), {b"--help\tv"})

    def test_a_mistyped_flag_gets_a_suggestion(self):
        for line, meant in {"get k --jsno": "json", "put k v --tll=5": "ttl", "--sever x status": "server",
                            "backup d --allow": "allow-fewer", "plan join --hlep": "help"}.items():
            self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says=f"Did you mean '--{meant}'?")
        self.dht(NOWHERE, "get", "k", "--frobnicate", code=BAD_USAGE, says="is not understood here. See")

    def test_a_mistyped_command_gets_a_suggestion(self):
        for line, meant in {"stauts": "status", "GET k": "get", "set k v": "put", "-q bakcupp d": "backup",
                            "exp": "expire' or 'dht export", "plan jion": "plan join", "help stauts": "status"}.items():
            self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says=f"Did you mean 'dht {meant}'?")
        for line in ("frobnicate", "get k stauts"):
            self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says="is not understood here. See")

    def test_another_server_is_not_taken_for_a_node(self):
        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self):
                self.send_response(200)
                self.send_header("ETag", '"abc"')
                self.end_headers()
                self.wfile.write(b"[" * 1_000_000 + b"]" * 1_000_000)

            do_GET = do_PUT = do_POST = do_DELETE = do_PATCH = answer

        server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        for line in ("get k", "put k", "del k", "add k", "where k --json", "status --json", "ls",
                     "du", "del --prefix p", "expire k 1",
                     "watch --prefix p", "export --consistent -", "raise-protocol", "set-copies --min 2"):
            self.dht(f"{HOST}:{server.server_port}", *line.split(), code=REFUSED, says="Check --server", stdin=b"v")

    def test_an_add_says_that_it_has_counted_if_it_cannot_print_the_sum(self):
        with open("/dev/full", "w") as full:
            run = subprocess.run([DHT, "-s", address(self.node()), "add", "k"], stdout=full, stderr=subprocess.PIPE)
        self.assertEqual(run.returncode, BAD_FILE)
        self.assertIn(b"The entry was changed", run.stderr)

    def test_the_option_overrides_the_environment(self):
        self.dht("other.invalid:1", "status", "--server", f"http://{NOWHERE}/", code=UNAVAILABLE, says=NOWHERE)

    def test_the_manual_pages_have_every_option_of_the_help(self):
        commands = ["", "plan join", "plan leave", *complete("dht ")]
        for program, helps in ((DHTD, [""]), (DHT, commands)):
            page = output_of(program, "--man").replace("\\-", "-")
            headings = " ".join(re.findall(r"^\.TP\n(.*)", page, re.MULTILINE))
            for command in helps:
                options = re.findall(r"^  (?:-.,)?(--[a-z-]+)", output_of(program, *command.split(), "--help"), re.MULTILINE)
                self.assertTrue(options)
                self.assertEqual([option for option in options if option not in headings], [])

    def test_help_is_also_a_command(self):
        for command in ([], ["put"], ["lock"], ["plan", "join"]):
            self.assertEqual(output_of(DHT, "help", *command), output_of(DHT, *command, "--help"))

    def test_completion(self):
        self.assertEqual(complete("dht st"), ["status", "stop-next"])
        self.assertEqual(complete("dht ra"), ["raise-protocol"])
        self.assertEqual(complete("dht del --p"), ["--prefix"])
        self.assertEqual(complete("dht -q plan "), ["join", "leave"])
        self.assertEqual(complete("dht plan join --z"), ["--zone"])
        self.assertEqual(complete("dht import --if a"), ["absent", "always"])
        self.assertEqual(complete("dht import --if = a"), ["absent", "always"])
        self.assertEqual(complete("dht import --key"), ["--key-field", "--key-prefix"])
        self.assertEqual(complete("dht import --as "), ["json", "hash"])
        self.assertEqual(complete("dht import "), ["files"])
        self.assertEqual(complete("dht get "), [])

    def test_a_negative_number_does_not_wrap(self):
        for flag in ("plan join --weight", "set-copies --replicas", "get key --db", "stop-next --members"):
            self.dht(NOWHERE, *flag.split(), str(2 - 2**64), code=BAD_USAGE, says="must not be negative")


unittest.main()
