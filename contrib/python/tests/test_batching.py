"""Concurrent requests share a call to the node, and each still gets its own answer."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from harness import PATIENCE, STRICT

from murmurate import ASGIMiddleware, AsyncClient

BATCH = "/v1/admit/batch"
ALONE = "/v1/admit"


async def handler(scope, receive, send):
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": b"ok"})


async def get(client, key, cost=1, path="/", settle=False):
    """Passes a request through the middleware, and returns the response."""
    messages = []

    async def send(message):
        messages.append(message)

    options = {"policy": "tokens", "key": lambda _: key, "charge": lambda _: {"cost": cost}, "settle": settle}
    scope = {"type": "http", "method": "GET", "path": path, "headers": [], "client": ("127.0.0.1", 1)}
    await ASGIMiddleware(handler, client=client, **options)(scope, None, send)
    start, end = messages
    remaining = int(dict(start["headers"]).get(b"ratelimit-remaining", -1))
    return SimpleNamespace(status=start["status"], remaining=remaining, body=end["body"])


def together(*requests):
    async def main():
        async with asyncio.timeout(PATIENCE):
            return await asyncio.gather(*requests)

    return asyncio.run(main())


@pytest.fixture
def client(proxy):
    return AsyncClient(proxy.address, **STRICT)


def test_each_request_gets_its_own_answer(client, proxy):
    costs = range(1, 51)
    responses = together(*(get(client, f"own {cost}", cost) for cost in costs))
    assert [response.remaining for response in responses] == [1000 - cost for cost in costs]
    assert proxy.calls.total() <= 5
    assert max(map(len, proxy.bodies)) <= 3 << 10


def test_lone_request_needs_no_batch(client, proxy, key):
    together(get(client, key))
    assert proxy.calls == {ALONE: 1}


@pytest.mark.parametrize(
    ("odd", "status"),
    [({"cost": -1}, 500), ({"cost": "x"}, 500), ({"path": "/" + "x" * 2000}, 200), ({"path": "/x" * (1 << 19)}, 413)],
)
def test_odd_request_does_not_affect_the_others(client, proxy, key, usage, odd, status):
    responses = together(get(client, key, 600), get(client, "odd", **odd), get(client, key, 600))
    assert sorted(response.status for response in responses[::2]) == [200, 429]
    assert responses[1].status == status
    assert b"admissions[" not in responses[1].body
    assert proxy.calls[BATCH] == 1
    assert usage("tokens") == [600]


@pytest.mark.parametrize("canceled", [0, 1])
@pytest.mark.parametrize("is_sent", [False, True])
def test_canceled_request_does_not_affect_the_others(client, proxy, key, usage, canceled, is_sent):
    arrived = threading.Event()
    resume = threading.Event()

    def hold(_):
        arrived.set()
        resume.wait(PATIENCE)

    async def main():
        tasks = [asyncio.create_task(get(client, key)) for _ in range(3)]
        await asyncio.sleep(0)
        if is_sent:
            await asyncio.to_thread(arrived.wait, PATIENCE)
        tasks.pop(canceled).cancel()
        resume.set()
        assert [response.status for response in await asyncio.gather(*tasks)] == [200, 200]

    proxy.refuse = hold
    together(main())
    assert usage("tokens") == [3 if is_sent else 2]


@pytest.mark.parametrize(
    ("status", "body"), [(404, '{"title": "Not Found", "status": 404, "detail": "no such route"}'), (403, "<html>")]
)
def test_proxy_that_refuses_batches_gets_single_calls(client, proxy, key, usage, status, body):
    proxy.refuse = lambda call: SimpleNamespace(status=status, body=body) if b"admissions" in call else None
    for _ in range(2):
        together(get(client, key), get(client, key))
    assert proxy.calls == {BATCH: 1, ALONE: 4}
    assert usage("tokens") == [4]


@pytest.mark.parametrize(("settle", "status"), [(False, 503), (True, 200)])
def test_lost_batch_is_repeated_only_with_ids(proxy, key, usage, settle, status):
    client = AsyncClient([proxy.address] * 2, timeout=PATIENCE, failure_mode="deny")
    proxy.lose[BATCH] = 1
    responses = together(*(get(client, key, settle=settle) for _ in range(3)))
    asyncio.run(client.close())
    assert [response.status for response in responses] == [status] * 3
    assert usage("tokens") == [3]


def test_event_loops_share_a_client(node, key):
    client = AsyncClient(node, **STRICT)
    with ThreadPoolExecutor(4) as pool:
        groups = pool.map(lambda _: together(*(get(client, key) for _ in range(25))), range(8))
        assert sorted(response.remaining for group in groups for response in group) == list(range(800, 1000))
