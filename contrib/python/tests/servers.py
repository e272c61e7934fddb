"""Real servers on a listening socket, and a caller that sends them raw bytes."""

import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPResponse
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import uvicorn
from harness import PATIENCE, serving
from werkzeug.serving import make_server

Headers = Iterable[tuple[str, str]]
UPGRADE = [
    ("Connection", "Upgrade"),
    ("Upgrade", "websocket"),
    ("Sec-WebSocket-Version", "13"),
    ("Sec-WebSocket-Key", "A" * 22 + "=="),
]


@contextmanager
def listen(unix: bool) -> Iterator[socket.socket]:
    with tempfile.TemporaryDirectory() as directory:  # pytest's paths are too long for a socket
        address = f"{directory}/socket" if unix else ("127.0.0.1", 0)
        with socket.create_server(address, family=socket.AF_UNIX if unix else socket.AF_INET) as listener:
            yield listener


@contextmanager
def on_uvicorn(app: Any, unix: bool = False, **options: Any) -> Iterator[socket.socket]:
    server = uvicorn.Server(
        uvicorn.Config(app, lifespan="off", log_config=None, timeout_graceful_shutdown=1, **options)
    )
    with listen(unix) as listener:
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        try:
            yield listener
        finally:
            server.should_exit = True
            thread.join()


@contextmanager
def on_werkzeug(app: Any, unix: bool = False) -> Iterator[socket.socket]:
    with listen(unix) as listener:
        host = f"unix://{listener.getsockname()}" if unix else "127.0.0.1"
        with serving(make_server(host, 0, app, threaded=True, fd=listener.fileno())):
            yield listener


@contextmanager
def on_gunicorn(app: str, *flags: str, unix: bool = False) -> Iterator[socket.socket]:
    with listen(unix) as listener:
        command = [sys.executable, "-B", "-m", "gunicorn", "--no-control-socket", f"--bind=fd://{listener.fileno()}"]
        command += [f"--pythonpath={Path(__file__).parent}", *flags, app]
        with subprocess.Popen(command, pass_fds=[listener.fileno()]) as process:
            try:
                yield listener
            finally:
                process.terminate()


def raw_request(
    target: str, headers: Headers = (), body: bytes = b"", *, chunk: int = 0, method: str = "POST"
) -> bytes:
    """Encodes a request without checking it. `chunk` is the size of its chunks, or 0 for a Content-Length."""
    lines = [f"{method} {target} HTTP/1.1", "Host: app.test", *(f"{name}: {value}" for name, value in headers)]
    if chunk:
        lines.append("Transfer-Encoding: chunked")
        pieces = [body[start : start + chunk] for start in range(0, len(body), chunk)]
        body = b"".join(b"%x\r\n%b\r\n" % (len(piece), piece) for piece in [*pieces, b""])
    else:
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join([*lines, "", ""]).encode("latin-1") + body


def connect(listener: socket.socket) -> socket.socket:
    connection = socket.socket(listener.family)
    connection.settimeout(PATIENCE)
    connection.connect(listener.getsockname())
    return connection


def exchange(listener: socket.socket, request: bytes) -> SimpleNamespace:
    method = request.partition(b" ")[0].decode()
    with connect(listener) as connection, HTTPResponse(connection, method=method) as response:
        with suppress(ConnectionError):  # a server may refuse a request before it has all of it
            connection.sendall(request)
        response.begin()
        return SimpleNamespace(status=response.status, headers=response.headers, body=response.read().decode())


def call(listener: socket.socket, line: str, **headers: str) -> SimpleNamespace:
    """Sends a request such as "GET /login"."""
    method, target = line.split()
    return exchange(listener, raw_request(target, headers.items(), method=method))


def statuses(listener: socket.socket, *lines: str, **headers: str) -> list[int]:
    return [call(listener, line, **headers).status for line in lines]
