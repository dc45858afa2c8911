"""Types the commands of a page's `console` blocks into one shell, and compares their output with the page.

Usage: check_commands.py PAGE BUILD [QUICKSTART_LOG]

Versions, dates and measured numbers may differ, and progress lines are ignored. `...` stands for omitted lines. The
page's nodes get free ports. With QUICKSTART_LOG the page begins with the quickstart, which has run already: its nodes
still run, and the log has its output. A block of code that follows a file name, as in `seats.py`:, is saved as that
file. The commands run as if pasted, so a page must itself wait for the nodes that it starts.
"""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

from harness import PATIENCE, free_port, require

SEPARATOR = "--- end of command\n"
# The tool prints such lines only while a command takes long, which depends on the machine.
PROGRESS = re.compile(r"(Checking|Exporting|Importing|Waiting)( \[[#-]+\] |: )")


def steps_of(text):
    """Returns each command with its shown output."""
    blocks = "".join(re.findall(r"^```console\n(.*?)^```$", text, re.MULTILINE | re.DOTALL))
    return re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", blocks, re.MULTILINE)


def files_of(text):
    """Returns the code that the page tells its reader to save, by file name."""
    return dict(re.findall(r"`(\w+\.\w+)`:\n\n```(?:python|js)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL))


def normal(output):
    lines = (" ".join(line.split()) for line in output.strip().splitlines() if not PROGRESS.match(line))
    return re.sub(r"\d{12,}|\d+\.\d+|\d+ B\b|Date: .* GMT", "N", "\n".join(lines))


def matches(shown, output):
    parts = re.split(r"(?m)^\.\.\.$", normal(shown))
    return re.fullmatch(".*".join(re.escape(part.strip()) for part in parts), normal(output), re.DOTALL) is not None


def outputs_of(commands, files, build, first_port):
    script = "".join(f"{command}\nprintf -- '{SEPARATOR}'\n" for command in commands)
    path = f"{build}/apps/dhtd:{build}/apps/dht:{os.environ['PATH']}"
    with tempfile.TemporaryDirectory() as directory, tempfile.TemporaryFile("w+") as output:
        pathlib.Path(directory, ".curlrc").write_text("no-progress-meter\n")  # as on a terminal
        for name, code in files.items():
            pathlib.Path(directory, name).write_text(code, encoding="utf-8")
        shell = subprocess.Popen(["bash", "-c", script], cwd=directory, stdin=subprocess.DEVNULL, stdout=output,
                                 stderr=output, start_new_session=True,
                                 env={**os.environ, "PATH": path, "TMPDIR": directory, "CURL_HOME": directory,
                                      "DHT_SERVER": f"localhost:{first_port}", "no_proxy": "*"})
        with contextlib.suppress(subprocess.TimeoutExpired):
            shell.wait(2 * PATIENCE)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
        output.seek(0)
        return output.read().split(SEPARATOR)[:-1]


def main():
    page, build, *quickstart_log = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    text = page.read_text(encoding="utf-8")
    done = [log.read_text(encoding="utf-8") for log in quickstart_log]
    used = re.findall(r"--port (\d+)", done[0]) if done else [str(free_port()) for _ in range(3)]
    ports = dict(zip(("9876", "9877", "9878"), used, strict=True))
    text = re.sub("|".join(ports), lambda port: ports[port[0]], text)
    steps = steps_of(text)
    require(steps, f"{page.name} has no commands")
    outputs = done + outputs_of([command for command, _ in steps[len(done):]], files_of(text), build, used[0])
    for (command, shown), output in zip(steps, outputs, strict=False):
        require(matches(shown, output), f"{page.name} shows\n$ {command}\n{shown}but the output is\n{output}")
    require(len(outputs) == len(steps), f"this command did not end: {steps[min(len(outputs), len(steps) - 1)][0]}")
    print(f"{page.name}: {len(steps)} commands print what the page shows")


if __name__ == "__main__":
    main()
