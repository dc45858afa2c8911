"""Wrong usage, the manual pages and the completion for bash."""
import re
import subprocess
import unittest

from tool_case import BAD_USAGE, DHT, DHTD, NOWHERE, UNAVAILABLE, ToolTest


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
                           "put k ++": "Write --", "leave a b": "dht leave --help"}.items():
            self.dht(NOWHERE, *line.split(), code=BAD_USAGE, says=says)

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

    def test_completion(self):
        self.assertEqual(complete("dht st"), ["status", "stop-next"])
        self.assertEqual(complete("dht -q plan "), ["join", "leave"])
        self.assertEqual(complete("dht plan join --z"), ["--zone"])
        self.assertEqual(complete("dht import --if a"), ["absent", "always"])
        self.assertEqual(complete("dht import --if = a"), ["absent", "always"])
        self.assertEqual(complete("dht import "), ["files"])
        self.assertEqual(complete("dht get "), [])


unittest.main()
