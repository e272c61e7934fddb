"""Whenever a handler runs, its policy has been charged once, with the value that the handler read.

SPELLING_SEED and SPELLINGS choose other requests, and more of them for each route and deployment.
"""

import json
import os
import re
from collections import Counter
from collections.abc import Callable

import limited
import pytest
from deployments import PREFIXES, deploy
from echo import PRICES, ROUTES
from harness import new_address
from servers import exchange
from spellings import Speller

SEED = os.environ.get("SPELLING_SEED", "1")
SPELLINGS = int(os.environ.get("SPELLINGS", "25"))
POLICIES = [*ROUTES, "chat"]
# These stay encoded in a key that comes from the path.
PATH_ESCAPES = str.maketrans({"%": "%25", "?": "%3F", "#": "%23"})


def abridged(request: bytes) -> bytes:
    return re.sub(rb"[x \0]{100,}", b"...", request)


@pytest.mark.parametrize("deployment", PREFIXES)
def test_every_spelling_is_charged(echo_node: str, used: Callable[[str, str], int], deployment: str) -> None:
    speller = Speller(f"{SEED} {deployment}", PREFIXES[deployment])
    handled: Counter[str] = Counter()
    faults = []
    with deploy(deployment, echo_node) as server:
        for number, route in enumerate(POLICIES * SPELLINGS):
            address = new_address()
            request = speller.request(route, f"u{number}{deployment}", address)
            response = exchange(server, request)
            # gunicorn itself answers 500 for a path outside its prefix.
            if response.status >= 500 and "SCRIPT_NAME" not in response.body:
                faults.append(f"status {response.status} for {abridged(request)!r}")
            if response.status != 200:
                continue

            seen = json.loads(response.body)
            policy = seen["policy"]
            value = seen["value"]
            key = address if policy in ("login", "chat") else value
            if not key or not isinstance(key, str):
                continue  # the handler has no user to act for
            if policy == "path":
                key = key.translate(PATH_ESCAPES)
            handled[policy] += 1
            want = PRICES.get(str(value), PRICES["small"]) if policy == "chat" else 1
            got = used(policy, key)
            if got != want:
                faults.append(f"{policy} read {value!r} and charged {got}, not {want}, for {abridged(request)!r}")

    assert not faults, "\n".join(faults)
    assert handled.keys() == set(POLICIES)
    assert handled.total() >= len(POLICIES) * SPELLINGS / 3


@pytest.mark.parametrize("deployment", limited.PREFIXES)
def test_every_spelling_is_charged_to_its_route(echo_node: str, deployment: str) -> None:
    speller = Speller(f"{SEED} {deployment}", limited.PREFIXES[deployment])
    address = new_address()
    handled: Counter[str] = Counter()
    with limited.deploy(deployment, echo_node) as server:
        for number, route in enumerate([*limited.PATHS] * SPELLINGS):
            method = speller.usually(b"POST", b"GET", b"HEAD", b"post", b"INVENTED")
            request = method + speller.request(route, f"u{number}", address).removeprefix(b"POST")
            response = exchange(server, request)
            if response.status != 200:
                assert response.status < 500 or "gunicorn" in deployment, request
                continue
            reached = response.headers["Route"]
            handled[reached] += 1
            assert limited.COUNT - int(response.headers["RateLimit-Remaining"]) == handled[reached], request

    assert handled.keys() == limited.PATHS.keys()
    assert handled.total() >= len(limited.PATHS) * SPELLINGS / 3
