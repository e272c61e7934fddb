"""A node that cannot reach a key's owner refuses its quota, and the client asks another node."""

import json
from contextlib import ExitStack

import pytest
from harness import dead_address, eventually, start_node, start_proxy

POLICIES = [
    {"name": "plan", "limits": [{"algorithm": "quota", "rate": "100/lifetime"}]},
    {"name": "api", "limits": [{"algorithm": "sliding_log", "rate": "100/h"}]},
]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """Yields a node that refuses quotas, because it does not reach its seed, and one that decides them."""
    with ExitStack() as stack:
        cluster = {"join": [stack.enter_context(dead_address())]}
        configs = [{"policies": POLICIES, "cluster": cluster}, {"policies": POLICIES}]
        yield [stack.enter_context(start_node(tmp_path_factory.mktemp("node"), config)) for config in configs]


def test_another_node_decides_a_refused_check_once(connect, nodes, key):
    assert connect(nodes[0]).check("plan", key).source == "fail_closed"
    client = connect(nodes)
    assert [client.check("plan", key).remaining for _ in range(4)] == [99, 98, 97, 96]


def test_only_the_refused_checks_of_a_batch_are_repeated(connect, nodes, key):
    client = connect(nodes)
    for _ in range(4):
        decisions = client.batch([{"policy": "api", "key": key}, {"policy": "plan", "key": key}])
        assert [(decision.policy, decision.allowed) for decision in decisions] == [("api", True), ("plan", True)]
    assert sum(connect(node).peek("api", key).limits[0].used for node in nodes) == 4
    assert connect(nodes[1]).peek("plan", key).limits[0].used == 4


def test_a_refusal_stands_if_the_other_node_does_not_answer(connect, nodes, key):
    with start_proxy(nodes[1]) as lossy:
        lossy.lose["/v1/check"] = 1000
        client = connect([nodes[0], lossy.address], failure_mode="allow")

        def is_refused_in_doubt():
            decision = client.check("plan", key)
            return not decision.allowed and "may have been applied" in json.dumps(decision.raw)

        eventually(is_refused_in_doubt)
