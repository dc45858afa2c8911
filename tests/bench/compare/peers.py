"""Parts of the comparison: dhtd and other servers."""
import tempfile

import load
from servers import http


def part_peers(bench):
    """One node compared with nginx."""
    with bench.programs.nodes(1) as node:
        load.fill(node.port, 0, bench.keys)
        with tempfile.TemporaryDirectory() as empty, bench.programs.nginx(empty) as nginx:
            bench.compare("GET, 1 at a time", lambda: load.wrk(node, "GET", 1, bench.keys, bench.seconds),
                          "nginx, a constant", lambda: load.wrk_path(nginx, "/constant", bench.seconds))


def part_large(bench):
    """Values of 1 MiB."""
    megabyte = 1 << 20
    with tempfile.TemporaryDirectory() as folder, bench.programs.nodes(1) as node:
        with open(f"{folder}/large", "wb") as file:
            file.write(b"v" * megabyte)
        http(node.port, "PUT", "/db/large", b"v" * megabyte)
        with bench.programs.nginx(folder) as nginx:
            bench.compare("GET of 1 MiB", lambda: load.wrk_path(node, "/db/large", bench.seconds, 8),
                          "nginx, sendfile off", lambda: load.wrk_path(nginx, "/large", bench.seconds, 8))
        with open(f"{folder}/put.lua", "w") as script:
            script.write(f'wrk.method = "PUT"\nwrk.path = "/db/put-large"\n'
                         f'wrk.body = io.open("{folder}/large", "rb"):read("*a")\n')
        with bench.programs.ruler("discard") as ruler:
            bench.compare("PUT of 1 MiB", lambda: load.wrk_script(node, script.name, bench.seconds, 8),
                          "baseline that discards", lambda: load.wrk_script(ruler, script.name, bench.seconds, 8))
