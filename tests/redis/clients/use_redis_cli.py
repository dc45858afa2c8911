"""redis-cli as shell scripts use it: one process for each command. Further arguments are its options."""
import subprocess
import sys

from serve import PORT, expect, serve

OPTIONS = sys.argv[2:]


def cli(*words, stdin=""):
    # Not the option -e: it makes MOVED an error. With --no-raw an error differs from a value.
    done = subprocess.run(["redis-cli", "-p", str(PORT), "--no-raw", *OPTIONS, *words], input=stdin, text=True,
                          capture_output=True, check=False)
    if done.returncode != 0 or done.stderr or "(error)" in done.stdout:
        raise RuntimeError(done.stderr + done.stdout)
    return done.stdout.splitlines()[-1].removeprefix("(integer) ").replace("(nil)", "-").strip('"')


def check():
    key = f"cli-{PORT}"
    expect(cli("-x", "SET", key, stdin="two words"), "OK")
    expect(cli("-3", "GET", key), "two words")
    expect(cli("TYPE", key), "string")
    if "-c" in OPTIONS:
        expect(cli("CLUSTER", "KEYSLOT", "foo"), "12182")
        return
    expect(cli("--scan", "--pattern", key), key)
    expect(cli("--pipe", stdin="*2\r\n$4\r\nINCR\r\n$8\r\ncli-pipe\r\n" * 300), "errors: 0, replies: 300")
    expect(cli("GET", "cli-pipe"), "300")
    cli("--bigkeys")


serve(check=check,
      get=lambda key: cli("GET", key),
      set=lambda key, value: expect(cli("SET", key, value), "OK"),
      incr=lambda key: cli("INCR", key))
