"""Real nodes, and a proxy that loses their answers."""

import itertools
import json
import os
import re
import socket
import subprocess
import threading
import time
from collections import Counter
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import IPv4Address
from types import SimpleNamespace

# Long enough that a busy machine does not cause a timeout.
PATIENCE = 30
STRICT = {"timeout": PATIENCE, "failure_mode": "raise"}
_callers = itertools.count(1)


class Blocking:
    """Lets one test drive both clients."""

    def __init__(self, client, run):
        self.client, self.run, self._calls = client, run, client._calls

    def __getattr__(self, name):
        return lambda *args, **fields: self.run(getattr(self.client, name)(*args, **fields))

    def usage(self, *args, **query):
        rows = self.client.usage(*args, **query)

        async def next_row():
            return await anext(rows, None)

        while row := self.run(next_row()):
            yield row


def new_address() -> str:
    """Returns an address for X-Forwarded-For that has no counters yet."""
    return str(IPv4Address("198.18.0.0") + next(_callers))


def eventually(get, want=True):
    deadline = time.monotonic() + PATIENCE
    while (got := get()) != want:
        assert time.monotonic() < deadline, f"got {got}, want {want}"
        time.sleep(0.005)


@contextmanager
def start_node(directory, config, http="127.0.0.1:0"):
    file = directory / "murmurate.json"
    file.write_text(json.dumps(config))
    ports = [f"--http={http}", "--gossip=127.0.0.1:0", "--peer=127.0.0.1:0"]
    command = [os.environ["E2E_PROGRAM"], "serve", "--config", file, "--data-dir", directory / "data", *ports]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            output = ""
            while not (line := process.stdout.readline()).startswith("ready"):
                assert line, f"the node exited: {output}"
                output += line
            yield re.search(r"^http\s.*?(127\.0\.0\.1:\d+)", output, re.MULTILINE)[1]
        finally:
            process.kill()


@contextmanager
def dead_address(hangs=False):
    """Yields an address that refuses connections, or accepts them and never answers."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        if hangs:
            listener.listen()
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@contextmanager
def serving(server):
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    with server:
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


@contextmanager
def start_proxy(node, timeout=None):
    """Forwards to a node. `lose` counts the answers to drop, by path. `refuse` may answer a body itself.

    It closes a connection that is silent for `timeout`.
    """
    proxy = SimpleNamespace(lose=Counter(), calls=Counter(), bodies=[], ports=[], connections=0, refuse=lambda _: None)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def setup(self):
            self.timeout = timeout
            proxy.connections += 1
            super().setup()

        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            answer = proxy.refuse(body) or send(node, self.path, self.command, body=body.decode())
            proxy.calls[self.path] += 1
            proxy.bodies.append(body)
            proxy.headers = self.headers
            proxy.ports.append(self.client_address[1])
            if proxy.lose[self.path]:
                proxy.lose[self.path] -= 1
                self.close_connection = True
                return
            self.send_response_only(answer.status)
            self.send_header("Content-Length", len(answer.body.encode()))
            self.end_headers()
            self.wfile.write(answer.body.encode())

        do_POST = do_GET

    with serving(ThreadingHTTPServer(("127.0.0.1", 0), Handler)) as proxy.address:
        yield proxy


def begin(address, target="/", method="GET", headers=(), body="", chunked=False):
    """Sends a request with exactly these header lines, and returns its connection."""
    connection = HTTPConnection(address, timeout=PATIENCE)
    connection.putrequest(method, target)
    framing = ("Transfer-Encoding", "chunked") if chunked else ("Content-Length", len(body.encode()))
    for name, value in [*headers, framing]:
        connection.putheader(name, value)
    connection.endheaders(body.encode(), encode_chunked=chunked)
    return connection


def finish(connection):
    with closing(connection), connection.getresponse() as response:
        headers = {name.lower(): response.getheader(name) for name in response.headers}
        return SimpleNamespace(status=response.status, headers=headers, body=response.read().decode())


def send(*args, **request):
    return finish(begin(*args, **request))
