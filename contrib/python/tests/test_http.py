"""What the clients make of the responses and the closed connections of proxies."""

import asyncio
import socketserver
import threading
from contextlib import contextmanager, suppress
from http.client import parse_headers
from types import SimpleNamespace

import pytest
from harness import PATIENCE, STRICT, eventually, serving

from murmurate import AsyncClient, Client, RefusedError, UnavailableError
from murmurate._http.response import ResponseReader

BODY = b'{"found":true}'
OK = b"HTTP/1.1 200 OK\r\n"
PLAIN = OK + b"Content-Length: 14\r\n\r\n" + BODY
CHUNKED = OK + b"Transfer-Encoding: Chunked\r\n\r\n"
REUSABLE = {
    "plain": PLAIN,
    "terse": b"HTTP/1.1 200\r\ncontent-length:14 \r\nX-Content-Length: 3\r\n\r\n" + BODY,
    "interim": b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </>\r\n\r\n" + PLAIN,
    "chunks": CHUNKED + b'A;x=y\r\n{"found":t\r\n004\r\nrue}\r\n0\r\nTrailer: 1\r\n\r\n',
}
FINAL = {
    "close": PLAIN.replace(OK, OK + b"Connection: x, Close\r\n"),
    "HTTP/1.0": PLAIN.replace(b"1.1", b"1.0"),
    "surplus": PLAIN + PLAIN.replace(b"true", b"null"),
}
BROKEN = {
    "nothing": b"",
    "not HTTP": b"-ERR unknown command\r\n\r\n",
    "short": PLAIN.replace(b"14", b"15"),
    "signed length": PLAIN.replace(b"14", b"+14"),
    "two lengths": PLAIN.replace(OK, OK + b"Content-Length: 15\r\n"),
    "length and chunks": PLAIN.replace(OK, OK + b"Transfer-Encoding: chunked\r\n"),
    "no last chunk": CHUNKED + b"e\r\n%b\r\n" % BODY,
    "long chunk": CHUNKED + b"e\r\n%b  0\r\n\r\n" % BODY,
    "huge head": PLAIN.replace(OK, OK + b"X: y\r\n" * 20_000),
}


@contextmanager
def answering(response, closes=False, reads=True):
    seen = SimpleNamespace(connections=0, closed=0, requests=0, may_answer=threading.Event())
    seen.may_answer.set()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            if not self.rfile.peek().startswith(b"POST"):  # a probe
                return
            seen.connections += 1
            with suppress(ConnectionError):
                while self.rfile.readline():
                    length = int(parse_headers(self.rfile)["Content-Length"])
                    self.rfile.read(length if reads else 0)
                    seen.requests += 1
                    seen.may_answer.wait(PATIENCE)
                    self.wfile.write(response)
                    if closes:
                        return

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 256

        def close_request(self, request):
            request.close()
            seen.closed += 1

    with serving(Server(("127.0.0.1", 0), Handler)) as seen.address:
        yield seen


@pytest.mark.parametrize("name", REUSABLE | FINAL)
def test_connection_is_reused_only_if_that_is_safe(connect, name):
    with answering((REUSABLE | FINAL)[name]) as server:
        client = connect(server.address)
        assert all(client.erase("api", "k") for _ in range(3))
        assert server.connections == (1 if name in REUSABLE else 3)


@pytest.mark.parametrize("name", REUSABLE)
def test_response_may_be_split_anywhere(name):
    response = REUSABLE[name]
    reader = ResponseReader()
    for size in range(1, len(response) + 1):
        *early, last = [reader.feed(response[start : start + size]) for start in range(0, len(response), size)]
        assert (any(early), last, reader.reusable) == (False, (200, BODY), True)


@pytest.mark.parametrize("name", BROKEN)
def test_broken_response_is_not_believed_or_repeated(connect, name):
    with answering(BROKEN[name], closes=True) as server:
        with pytest.raises(UnavailableError) as caught:
            connect([server.address] * 2).erase("api", "k")
        assert (caught.value.maybe_applied, server.requests) == (True, 1)


@pytest.mark.parametrize("response", [PLAIN, OK + b"\r\n" + b" " * 100_000 + BODY], ids=["idle", "to end the body"])
def test_server_closes_the_connection(connect, response):
    with answering(response, closes=True) as server:
        client = connect(server.address.replace("127.0.0.1", "localhost"))
        for count in range(1, 4):
            assert client.erase("api", "k")
            eventually(lambda: server.closed, count)


def test_early_refusal_is_not_an_outage():
    refusal = b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n"
    with answering(refusal, closes=True, reads=False) as server, pytest.raises(RefusedError):
        Client(server.address, **STRICT).check("api", "k" * 1_000_000)


def test_canceled_calls_leave_their_connections_to_others():
    async def main(server):
        async with AsyncClient(server.address, **STRICT) as client:
            calls = [asyncio.create_task(client.erase("api", "k")) for _ in range(200)]
            await asyncio.to_thread(eventually, lambda: server.requests, 128)
            for call in calls[:150]:
                call.cancel()
            await asyncio.to_thread(eventually, lambda: server.requests, 128 + 50)
            server.may_answer.set()
            assert all(await asyncio.gather(*calls[150:]))

    with answering(PLAIN) as server:
        server.may_answer.clear()
        asyncio.run(main(server))
        eventually(lambda: server.closed, 128 + 50)


def test_page_is_read_again_if_an_idle_connection_is_lost(proxy):
    async def main():
        async with AsyncClient(proxy.address, **STRICT) as client:
            for _ in range(2):
                assert [row async for row in client.usage("plan", "nobody") if row.used] == []
                [target] = proxy.calls
                proxy.lose[target] = 1

    asyncio.run(main())
    assert proxy.calls.total() == 3


@pytest.mark.parametrize(("retry_checks", "losses", "sent"), [(True, 1, 2), (True, 2, 2), (False, 1, 1)])
def test_check_is_repeated_once_if_an_idle_connection_is_lost(connect, proxy, key, usage, retry_checks, losses, sent):
    client = connect(proxy.address, failure_mode="allow", retry_checks=retry_checks)
    client.check("api", key)
    proxy.lose["/v1/check"] = losses
    decision = client.check("api", key)
    assert (decision.error is None) == (sent > losses)
    assert proxy.calls["/v1/check"] == 1 + sent
    assert usage("api") == [2]


def test_check_is_repeated_if_a_proxy_ends_an_idle_connection_with_408(connect, proxy, key):
    client = connect(proxy.address, retry_checks=True)
    client.check("api", key)
    answers = [None, SimpleNamespace(status=408, body="idle")]
    proxy.refuse = lambda _: answers.pop()
    assert client.check("api", key).remaining == 98
    assert proxy.ports[0] == proxy.ports[1] != proxy.ports[2]
