"""Short runs of redis-benchmark, which ends at the first error. A warning also counts as an error."""
import subprocess

from serve import PORT, expect, serve


def run(tests):
    # It must end with this program, because it spins forever once its server has gone.
    command = f"setpriv --pdeathsig KILL redis-benchmark -p {PORT} -t {tests} -n 32 -c 2 -P 4 -r 500 --csv"
    done = subprocess.run(command.split(), text=True, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    if done.returncode != 0 or done.stderr:
        raise RuntimeError(done.stderr)
    expect(len(done.stdout.splitlines()[1:]), len(tests.split(",")))


serve(check=lambda: run("ping_inline,ping_mbulk,set,get,incr,mset"), run=run)
