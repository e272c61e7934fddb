"""A node's name has several addresses, gets other ones, or cannot be looked up."""

import asyncio
import multiprocessing
import socket
import ssl
import subprocess
import sys
import threading
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest
from conftest import POLICIES
from harness import PATIENCE, Blocking, eventually, start_node

from murmurate import Client

DEFAULTS = {"timeout": 2, "failure_mode": "allow"}
HEALTHY, OTHER = "127.0.0.1", "127.0.0.2"

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address")


@pytest.fixture
def dns(monkeypatch):
    """Answers for node.test while `up` is set."""
    dns = SimpleNamespace(addresses=[HEALTHY], up=threading.Event(), lookups=0)
    system = socket.getaddrinfo

    def getaddrinfo(host, *args, **options):
        if host != "node.test":
            return system(host, *args, **options)
        dns.lookups += 1
        dns.up.wait(PATIENCE)
        if not dns.addresses:
            raise socket.gaierror("no such name")
        return [found for address in dns.addresses for found in system(address, *args, **options)]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    dns.up.set()
    yield dns
    dns.up.set()


def named(address):
    return address.replace(HEALTHY, "node.test")


@contextmanager
def hanging_beside(node, accepts):
    address = (OTHER, int(node.rpartition(":")[2]))
    with socket.create_server(address, backlog=8 if accepts else 0), ExitStack() as queued:
        if not accepts:
            with pytest.raises(TimeoutError):  # once the listener's queue is full
                for _ in range(8):
                    queued.enter_context(socket.create_connection(address, 0.05))
        yield


@pytest.mark.parametrize(("accepts", "retry_checks"), [(False, False), (True, True), (True, False)])
def test_second_address_is_used_if_the_first_hangs(connect, dns, node, key, accepts, retry_checks):
    assert connect(node).check("api", key, cost=100)
    dns.addresses = [OTHER, HEALTHY]
    client = connect(named(node), **DEFAULTS, retry_checks=retry_checks)
    with hanging_beside(node, accepts):
        passed = [client.check("api", key).allowed for _ in range(4)]
    cannot_be_repeated = accepts and not retry_checks
    assert passed == [cannot_be_repeated, False, False, False]


def test_name_is_looked_up_again_after_a_timeout(connect, dns, node, key):
    dns.addresses = [OTHER]
    client = connect(named(node), timeout=0.5, failure_mode="allow")
    with hanging_beside(node, accepts=True):
        threading.Timer(0.25, setattr, (dns, "addresses", [HEALTHY])).start()
        assert "timed out" in str(client.check("api", key).error)
        assert client.check("api", key).remaining == 99


def test_changed_address_is_found_within_a_call(connect, dns, node, key):
    dns.addresses = [OTHER]
    client = connect(named(node), **DEFAULTS)
    assert "cannot connect" in str(client.check("api", key).error)
    dns.addresses = [HEALTHY]
    assert client.check("api", key).remaining == 99


@pytest.mark.parametrize("hangs", [False, True])
def test_last_addresses_outlive_the_name_server(connect, dns, node, key, monkeypatch, hangs):
    monkeypatch.setattr("murmurate._http.addresses._CACHE_SECONDS", 0)
    client = connect(named(node), **DEFAULTS)
    assert client.check("api", key, cost=100).error is None
    dns.addresses = []
    if hangs:
        dns.up.clear()
    for _ in range(3):
        client.close()
        assert not client.check("api", key)
    assert dns.lookups == 2 if hangs else dns.lookups > 2


def test_first_lookup_hangs(connect, dns, node, key):
    dns.up.clear()
    client = connect(named(node), timeout=0.1, failure_mode="allow")
    eventually(lambda: "skipped" in str(client.check("api", key).error))
    assert dns.lookups == 1

    def work():
        dns.up = SimpleNamespace(wait=lambda _: None)
        own = client if isinstance(client, Client) else Blocking(client.client, asyncio.run)
        eventually(lambda: own.check("api", key).error, None)

    # The child does not wait for the lookup of a thread that it lacks.
    child = multiprocessing.get_context("fork").Process(target=work, daemon=True)
    child.start()
    child.join(PATIENCE)
    assert child.exitcode == 0
    dns.up.set()
    eventually(lambda: client.check("api", key).error, None)


def test_certificate_is_checked_against_the_name(connect, dns, tmp_path):
    cert, secret = str(tmp_path / "cert.pem"), str(tmp_path / "key.pem")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
    names = "subjectAltName=DNS:node.test"
    subprocess.run([*command.split(), "-addext", names, "-keyout", secret, "-out", cert], check=True)
    dns.addresses = [OTHER, HEALTHY]
    with start_node(tmp_path, {"http": {"tls": {"cert": cert, "key": secret}}, "policies": POLICIES}) as node:
        client = connect(named(node), timeout=1, tls=ssl.create_default_context(cafile=cert))
        with hanging_beside(node, accepts=True):
            assert client.check("api", "k").remaining == 99
