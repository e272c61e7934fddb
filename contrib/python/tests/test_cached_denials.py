"""A client answers a key that is far over its limit by itself, and the node still counts every denial."""

import asyncio
import os
import re
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import fastapi
import pytest
from fastapi.testclient import TestClient
from forms import limited, user
from harness import PATIENCE, STRICT, eventually, send, start_node

import murmurate.fastapi
from murmurate import AsyncClient, Client, Decision, PrivateNode

CACHED = "denied_cache"
POLICIES = [
    {"name": "once", "key": ["header:User"], "limits": [{"algorithm": "token_bucket", "rate": "1/h"}]},
    {"name": "second", "limits": [{"algorithm": "fixed_window", "rate": "1/900ms", "align": "first"}]},
    {"name": "slots", "limits": [{"algorithm": "concurrency", "count": 1, "ttl": "1h"}]},
]

Denied = Callable[[], Counter[str]]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with start_node(tmp_path_factory.mktemp("denials"), {"policies": POLICIES}) as address:
        yield address


@pytest.fixture
def denied(node: str) -> Denied:
    """Returns the denials in the node's metrics since the test began, by source."""

    def read() -> Counter[str]:
        counts: Counter[str] = Counter()
        series = r'^murmurate_decisions_total{.*result="denied",source="(\w+)"} (\S+)'
        for source, count in re.findall(series, send(node, "/metrics").body, re.MULTILINE):
            counts[source] += int(float(count))
        return counts

    before = read()
    return lambda: read() - before


def flood(client: Any, policy: str, key: str) -> list[Decision]:
    """Checks a key until the answer is a cached one."""
    decisions = [client.check(policy, key)]
    while decisions[-1].source != CACHED:
        assert len(decisions) < 500
        decisions.append(client.check(policy, key))
    return decisions


@pytest.mark.parametrize("retry_checks", [False, True])
def test_flood_is_answered_here_and_counted(
    connect: Any, node: str, key: str, denied: Denied, retry_checks: bool
) -> None:
    client = connect(node, retry_checks=retry_checks)
    first, *denials = [client.check("once", key) for _ in range(1500)]
    assert first.allowed
    assert not any(denials)
    assert {denial.source for denial in denials[:20]} == {"owner"}
    assert not any("cache_ms" in denial.raw for denial in denials)
    assert client.check("once", f"other {key}").allowed

    client.close()
    assert denied() == Counter(denial.source for denial in denials)
    assert denied()[CACHED] > 1300


def test_threads_are_reported_without_another_call(node: str, key: str, denied: Denied) -> None:
    client = Client(node, **STRICT)
    with ThreadPoolExecutor(4) as pool:
        decisions = list(pool.map(lambda _: client.check("once", key), range(3000)))
    sources = Counter(decision.source for decision in decisions if not decision)
    assert sources.total() == 2999
    assert sources[CACHED] > 2000
    eventually(denied, sources)
    eventually(lambda: "murmurate-denials" in [thread.name for thread in threading.enumerate()], False)


def test_cached_decision_is_a_copy_whose_waits_shrink(client: Any, key: str) -> None:
    *_, from_node, cached = flood(client, "once", key)
    for decision in (from_node, cached):
        decision.raw["limits"].clear()
    time.sleep(0.02)
    later = client.check("once", key)
    assert later.denied_by == ("once",)
    assert 3500 < later.retry_after < from_node.retry_after - 0.01
    assert later.limits[0].retry_after == later.retry_after


@pytest.mark.parametrize("form", ["flask", "django", "django-middleware", "wsgi", "asgi"])
def test_middleware_repeats_the_response(form: str, node: str, key: str, denied: Denied) -> None:
    with limited(form, node, {"limit": "1/h", "name": "repeated", "key": user}) as site:
        first, *denials = [site.call(user=key) for _ in range(60)]
        assert site.call(user=f"other {key}").status_code == first.status_code == 200
    assert {(denial.status_code, denial.text) for denial in denials} == {(429, denials[0].text)}
    assert denials[-1].headers.keys() == denials[0].headers.keys()
    assert denied().total() == 59
    assert denied()[CACHED] > 0


def test_on_denied_gets_every_denial_of_a_policy(node: str, key: str, denied: Denied) -> None:
    seen: list[Decision] = []
    with limited("asgi", node, {"policy": "once", "on_denied": lambda _, decision: seen.append(decision)}) as site:
        assert site.statuses(60, user=key) == [200] + [429] * 59
    assert denied() == Counter(decision.source for decision in seen)
    assert (len(seen), denied()[CACHED] > 0) == (59, True)
    assert not any("cache_ms" in decision.raw for decision in seen)


def test_reset_of_a_private_node_reaches_a_fastapi_limit(private: PrivateNode) -> None:
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(murmurate.fastapi.limit("1/h"))])
    app.get("/")(lambda: "ok")
    with TestClient(app) as browser:
        for _ in range(2):
            assert [browser.get("/").status_code for _ in range(40)] == [200] + [429] * 39
            private.reset()


@pytest.mark.parametrize("change", ["reset", "adjust", "erase", "settle"])
def test_change_through_the_client_admits_at_once(client: Any, key: str, change: str) -> None:
    receipt = client.check("once", key, receipt=True).receipt
    flood(client, "once", key)
    if change == "settle":
        client.settle(receipt, cost=0)
    elif change == "adjust":
        client.adjust("once", key, cost=-1)
    else:
        getattr(client, change)("once", key)
    assert client.check("once", key).allowed


def test_erasure_comes_after_the_report(client: Any, key: str, denied: Denied) -> None:
    flood(client, "once", key)
    client.erase("once", key)
    assert denied()[CACHED] == 1


def test_reset_elsewhere_admits_within_a_second(node: str, key: str) -> None:
    with Client(node, **STRICT) as client:
        flood(client, "once", key)
        assert send(node, "/v1/reset", "POST", body=f'{{"policy": "once", "key": "{key}"}}').status == 200
        time.sleep(1)
        assert client.check("once", key).allowed


def test_end_of_the_limit_admits_on_time(node: str, key: str) -> None:
    with Client(node, **STRICT) as client:
        time.sleep(flood(client, "second", key)[-1].retry_after + 0.002)
        assert client.check("second", key).allowed


def test_calls_that_always_reach_a_node(client: Any, key: str) -> None:
    client.acquire("slots", key)
    client.check("once", key)
    for _ in range(30):
        decisions = [client.check("slots", key), client.check("once", key, id="mine")]
        decisions += client.batch([{"policy": "once", "key": key}])
        assert [(decision.allowed, decision.source) for decision in decisions] == [(False, "owner")] * 3
        assert not any("cache_ms" in decision.raw for decision in decisions)


def test_many_denied_keys_take_bounded_memory(node: str, key: str) -> None:
    async def deny(client: AsyncClient, numbers: range) -> None:
        for number in numbers:
            for _ in range(2):
                await client.check("once", f"{key} {number}")

    async def main() -> None:
        async with AsyncClient(node, **STRICT) as client:
            await deny(client, range(1100))
            assert len(client._calls.denials._entries) == 1024
            sources = [(await client.check("once", key)).source for _ in range(100)]
            assert CACHED in sources

    asyncio.run(main())


@pytest.mark.parametrize("prelude", ["", "import gevent.monkey; gevent.monkey.patch_all()"], ids=["threads", "gevent"])
def test_forked_child_reports_only_its_own(node: str, key: str, denied: Denied, prelude: str) -> None:
    if prelude and not os.environ.get("CI"):
        pytest.importorskip("gevent")
    program = f"""
import os, murmurate
client = murmurate.Client({node!r}, timeout={PATIENCE})
{prelude}
for _ in range(101):
    client.check("once", {key!r})
child = os.fork()
for _ in range(50):
    client.check("once", {key!r})
client.close()
if child:
    assert os.waitpid(child, 0)[1] == 0
"""
    subprocess.run([sys.executable, "-B", "-c", program], cwd=Path(__file__).parent, timeout=PATIENCE, check=True)
    assert denied().total() == 100 + 2 * 50
    assert denied()[CACHED] > 0
