import asyncio
import inspect
import math
import multiprocessing
import pickle
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from importlib.metadata import files
from types import SimpleNamespace

import pytest
from harness import PATIENCE, STRICT, Blocking, dead_address, eventually, start_node

from murmurate import AsyncClient, Client, DeniedError, MurmurateError, RefusedError, UnavailableError


def test_wheel():
    assert {"py.typed", "LICENSE"} <= {file.name for file in files("murmurate")}


def test_clients_have_the_same_methods():
    def methods(cls):
        return {name: inspect.signature(method).parameters for name, method in vars(cls).items() if name[0] != "_"}

    assert methods(Client) == methods(AsyncClient)


def test_check_and_batch(client, key):
    assert client.check("api", key, cost=60).remaining == 40
    denied, refused, allowed = client.batch([{"policy": "api", "key": key, "cost": cost} for cost in (41, -1, 40)])
    assert not denied and denied.denied_by == ("api",) and 0 < denied.retry_after <= 3600
    assert refused.field == "checks[1].cost"
    assert allowed and allowed.remaining == 0
    assert client.batch([]) == []


def test_reset(connect, tmp_path):
    policy = {"name": "api", "key": ["attr:user"], "limits": [{"algorithm": "sliding_log", "rate": "5/h"}]}
    with start_node(tmp_path, {"policies": [policy]}) as node:
        client = connect(node)

        def charge():
            return [client.check("api", attributes={"user": user}).remaining for user in ("ann", "bob")]

        assert charge() == [4, 4]
        assert client.reset("api", "ann").remaining == 5
        assert charge() == [4, 3]
        assert client.reset("api", attributes={"user": "bob"}).remaining == 5
        with pytest.raises(RefusedError):
            client.reset("api")  # a missing key must not mean every key
        assert charge() == [3, 4]
        assert client.reset("api", all=True) is None
        assert charge() == [4, 4]


def test_reset_is_not_repeated(connect, proxy, key):
    proxy.lose["/v1/reset"] = 1
    with pytest.raises(UnavailableError):
        connect([proxy.address] * 2, failure_mode="allow").reset("api", key)
    assert proxy.calls["/v1/reset"] == 1


def test_money(client, key):
    decision = client.check("budget", key, amounts={"usd": Decimal("1.000E-6")}, receipt=True)
    assert decision.limits[0].money.remaining == Decimal("2.499999")
    [limit] = client.settle(decision.receipt, amounts={"usd": Decimal("1E+1")}).limits
    assert (limit.soft, limit.crossed, limit.money.excess) == (True, (80,), Decimal("7.5"))
    for amount in (-0.25, float("inf"), 1e10, Decimal("NaN"), Decimal("-1E-7"), "1e999999999", "a lot", -1, True):
        with pytest.raises((TypeError, ValueError), match=r"amounts\.usd"):
            client.check("budget", key, amounts={"usd": amount})


@pytest.mark.parametrize(
    ("amount", "millionths"),
    [(Decimal("1E-7"), 1), ("1.5e-05", 15), ("0.0831001", 83_101), ("1e-999999999", 1), (2, 2_000_000)],
)
def test_amount_is_rounded_up(client, key, usage, amount, millionths):
    client.check("budget", key, amounts={"usd": amount, "eur": None}, costs=None)
    assert usage("budget") == [millionths]


@pytest.mark.parametrize(("amount", "millionths"), [(0.1 + 0.2, 300_000), (1.5e-7, 1), (2.0, 2_000_000)])
def test_settlement_of_a_float_amount(node, key, usage, amount, millionths):
    with Client(node, **STRICT) as client:
        receipt = client.check("budget", key, amounts={"usd": 0.5}, receipt=True).receipt
        client.settle(receipt, amounts={"usd": amount})
    assert usage("budget") == [millionths]


def test_acquire(client, key):
    lease = client.acquire("work", key).lease
    assert not client.acquire("work", key)
    assert client.renew(lease, ttl=60).expires_in == 60
    assert client.release(lease)
    with pytest.raises(RefusedError) as caught:
        client.renew(lease)
    assert pickle.loads(pickle.dumps(caught.value)).status == 410


def test_lease(node, key):
    with Client(node, **STRICT) as client, client.lease("brief", key) as slot:
        with pytest.raises(DeniedError, match="brief/slots"), client.lease("brief", key):
            pass
        with pytest.raises(MurmurateError, match="receipt=True"):
            slot.report(cost=1)
        client.release(slot.decision.lease)
        eventually(lambda: slot.lost)


def test_lease_of_a_canceled_task(node, key, usage):
    async def work(client, entered):
        async with client.lease("work", key, receipt=True) as slot:
            slot.report(costs={"tokens": 7})
            entered.set()
            await asyncio.Future()

    async def main():
        async with AsyncClient(node, **STRICT) as client, asyncio.timeout(PATIENCE):
            entered = asyncio.Event()
            task = asyncio.create_task(work(client, entered))
            await entered.wait()
            while task.cancel():  # at every await, as AnyIO does
                await asyncio.sleep(0)

    asyncio.run(main())
    assert usage("work") == [7, 0]


def test_wait_starts_no_cooldown(client, key):
    assert all(client.wait("strict", key, timeout=PATIENCE) for _ in range(3))


def test_wait_gives_up_without_charging(client, key, usage):
    client.wait("credits", key)
    with pytest.raises(DeniedError, match="does not help") as caught:
        client.wait("credits", key)
    assert caught.value.decision.retry_after == math.inf
    client.wait("paced", key)
    with pytest.raises(DeniedError, match="after the timeout"):
        client.wait("paced", key, timeout=60)
    assert usage("paced")[0] == 1


def test_pause(client, key):
    client.pause("api", key, seconds=0.05)
    assert client.wait("api", key).remaining == 99
    client.pause("api", key, seconds=600)
    with pytest.raises(DeniedError):
        client.wait("api", key, timeout=60)
    with pytest.raises(RefusedError):
        client.pause("absent", key, seconds=1)


def test_pause_during_a_delay(client, node, key):
    async def sleep(_):
        with Client(node, **STRICT) as other:
            other.pause("paced", key, seconds=600)

    client.wait("paced", key)
    client._calls.runtime.sleep = sleep
    with pytest.raises(DeniedError) as caught:
        client.wait("paced", key, timeout=3700)
    assert caught.value.decision.limits[0].cooling


def test_lost_answer_is_charged_once(connect, proxy, key, usage):
    addresses = [proxy.address] * 2
    for path, call in {
        "/v1/check": lambda client: client.check("api", key),
        "/v1/check/batch": lambda client: client.batch([{"policy": "api", "key": key}])[0],
    }.items():
        proxy.lose[path] = 2
        with pytest.raises(UnavailableError) as caught:
            call(connect(addresses))
        assert caught.value.maybe_applied
        assert call(connect(addresses, retry_checks=True)).raw["repeated"]
    assert usage("api") == [4]


def test_other_nodes_are_tried(connect, node, proxy, key):
    with dead_address() as dead:
        client = connect(f"{dead}, {node}")
        assert [client.check("api", key).remaining for _ in range(3)] == [99, 98, 97]
    proxy.refuse = lambda _: SimpleNamespace(status=404, body="<html>")  # it does not pass the route
    client = connect([proxy.address, node])
    assert all(client.pause("api", key, seconds=60).retry_after for _ in range(2))
    assert proxy.calls["/v1/pause"]


def test_failed_node_returns(connect, node, proxy, key):
    proxy.lose["/v1/peek"] = 1
    client = connect([node, proxy.address])
    eventually(lambda: client.peek("api", key) and proxy.calls["/v1/peek"] > 1)
    assert proxy.calls["/readyz"]


@pytest.mark.parametrize("hangs", [False, True])
@pytest.mark.parametrize(("mode", "source"), [("allow", "fail_open"), ("deny", "fail_closed")])
def test_failure_mode(connect, hangs, mode, source):
    errors = []
    with dead_address(hangs) as dead:
        decision = connect(dead, timeout=0.05, failure_mode=mode, on_error=errors.append).check("api", "k")
    assert (decision.allowed, decision.source, [decision.error]) == (mode == "allow", source, errors)


def test_token(connect, tmp_path):
    token = "a-token-for-checks-0123456789abcdef"
    policies = [{"name": "api", "limits": [{"algorithm": "token_bucket", "rate": "5/s"}]}]
    with start_node(tmp_path, {"http": {"check_tokens": [token]}, "policies": policies}) as node:
        assert connect(node, token=token).check("api", "k")
        with pytest.raises(RefusedError):
            connect(node, failure_mode="allow").check("api", "k")


def make_certificate(tmp_path):
    cert, secret = str(tmp_path / "cert.pem"), str(tmp_path / "key.pem")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
    names = "subjectAltName=IP:127.0.0.1"
    subprocess.run([*command.split(), "-addext", names, "-keyout", secret, "-out", cert], check=True)
    return cert, secret


def test_tls(connect, tmp_path):
    cert, secret = make_certificate(tmp_path)
    anonymous, mutual = ssl.create_default_context(cafile=cert), ssl.create_default_context(cafile=cert)
    mutual.load_cert_chain(cert, secret)
    http = {"tls": {"cert": cert, "key": secret, "client_ca": cert}}
    policies = [{"name": "api", "limits": [{"algorithm": "sliding_log", "rate": "5/h"}]}]
    with start_node(tmp_path, {"http": http, "policies": policies}) as node:
        untrusted, misnamed = connect(f"https://{node}"), connect(node.replace("127.0.0.1", "localhost"), tls=mutual)
        for client in (untrusted, misnamed):
            with pytest.raises(UnavailableError, match="CERTIFICATE_VERIFY_FAILED") as caught:
                client.check("api", "k")
            assert not caught.value.maybe_applied
        with pytest.raises(MurmurateError):
            connect(node, tls=anonymous).check("api", "k")
        with pytest.raises(ValueError, match="not encrypted"):
            connect(f"http://{node}", tls=mutual)
        assert connect(f"https://{node}", tls=mutual).check("api", "k").remaining == 4
        assert connect(node, tls=mutual).check("api", "k").remaining == 3

        mutual.set_alpn_protocols(["h2", "http/1.1"])
        assert connect(node, tls=mutual).check("api", "k").remaining == 2


def test_context_is_shared_with_a_busy_client_of_http2(tmp_path):
    cert, secret = make_certificate(tmp_path)
    shared = ssl.create_default_context(cafile=cert)

    async def check(node):
        client = AsyncClient(node, tls=shared, **STRICT)
        checking = asyncio.create_task(client.check("default", "k"))
        while not checking.done():
            shared.set_alpn_protocols(["h2", "http/1.1"])  # as httpx does for each connection
            await asyncio.sleep(0)
        await client.close()
        return checking.result()

    with start_node(tmp_path, {"http": {"tls": {"cert": cert, "key": secret}}}) as node:
        assert asyncio.run(check(node)).remaining == 99


def test_threads(node, key):
    for client in (Client(node, **STRICT), Blocking(AsyncClient(node, **STRICT), asyncio.run)):
        with ThreadPoolExecutor(8) as pool:
            decisions = pool.map(client.check, ["api"] * 120, [key + type(client).__name__] * 120)
            assert sorted(decision.remaining for decision in decisions if decision) == list(range(100))


def test_forked_child_has_its_own_connection(connect, proxy, key):
    client = connect(proxy.address)

    def work():
        own = client if isinstance(client, Client) else Blocking(client.client, asyncio.run)
        own.check("api", key)
        own.close()

    client.check("api", key)
    child = multiprocessing.get_context("fork").Process(target=work, daemon=True)
    child.start()
    child.join(PATIENCE)
    assert (child.exitcode, client.check("api", key).remaining) == (0, 97)
    assert proxy.ports[0] == proxy.ports[2] != proxy.ports[1]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *(("addresses", value) for value in ([], "a,", "ftp://a", "a:port", "http://user:password@a")),
        *(("timeout", value) for value in (0, math.nan, "1s")),
        ("failure_mode", "open"),
        ("token", "a\nb"),
        ("timeout_ms", 5),
        ("tls", "ca.pem"),
    ],
)
def test_bad_option(name, value):
    with pytest.raises((TypeError, ValueError), match=name):
        Client(**{name: value})
