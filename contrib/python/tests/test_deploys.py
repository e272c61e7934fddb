"""Real programs are edited, and the old and the new version then run side by side on one node."""

import json
import re
from types import SimpleNamespace

import pytest
from harness import new_address, send
from programs import BY_USER, PROGRAMS, edits, run, second_limit

LOGIN = "/login"
EXPORT = "/admin/export"


@pytest.fixture(scope="module", params=PROGRAMS)
def framework(request):
    return request.param


@pytest.fixture(scope="module")
def old(framework, echo_node, tmp_path_factory):
    with run(framework, tmp_path_factory.mktemp("old"), echo_node, f"{framework}-shop", []) as program:
        yield program


@pytest.fixture
def deploy(framework, echo_node, tmp_path_factory):
    def deploy(edit, application=f"{framework}-shop"):
        return run(framework, tmp_path_factory.mktemp("new"), echo_node, application, edit)

    return deploy


def counters(response: SimpleNamespace) -> dict[str, tuple[int, int]]:
    """Returns the count and the usage of each limit that a request has passed, by its name."""
    counts = dict(re.findall(r'"([^"]+)";q=(\d+)', ",".join(response.headers.get_all("RateLimit-Policy"))))
    remaining = re.findall(r'"([^"]+)";r=(\d+)', ",".join(response.headers.get_all("RateLimit")))
    return {name: (int(counts[name]), int(counts[name]) - int(left)) for name, left in remaining}


def name_with_count(response: SimpleNamespace, count: int) -> str:
    (name,) = [name for name, (limit, _) in counters(response).items() if limit == count]
    return name


def override(node: str, name: str, address: str, **effect: bool) -> None:
    headers = [("Content-Type", "application/json")]
    response = send(node, f"/v1/overrides/inline:{name}/{address}", "PUT", headers, json.dumps(effect))
    assert response.status == 200, response.body


@pytest.mark.parametrize("edit", edits("flask"))
def test_an_edit_keeps_counts_and_overrides(framework, old, deploy, echo_node, edit):
    user, partner, abuser = new_address(), new_address(), new_address()
    login, export = old.post(LOGIN, user), old.post(EXPORT, user)
    override(echo_node, name_with_count(login, 5), abuser, blocked=True)
    override(echo_node, name_with_count(export, 2), partner, unlimited=True)
    used_before = {name: used for name, (_, used) in counters(export).items()}
    assert len(used_before) == (2 if framework == "django" else 3)

    with deploy(edits(framework)[edit]) as new:
        after = counters(new.post(EXPORT, user))
        assert {name: after[name][1] - 1 for name in used_before} == used_before
        rolling = [new, old] * 3
        assert [program.post(LOGIN, user).status for program in rolling] == [200] * 4 + [429] * 2
        assert [program.post(EXPORT, partner).status for program in rolling] == [200] * 6
        assert [program.post(LOGIN, abuser).status for program in (new, old)] == [429, 429]
        # The overrides have not moved to the other route either.
        assert new.post(EXPORT, abuser).status == 200
        assert name_with_count(new.post(LOGIN, partner), 5) == name_with_count(login, 5)
        assert new.log() == old.log() == ""


def test_operators_can_read_the_names(framework, old):
    group = [] if framework == "django" else ["-admin"]
    names = counters(old.post(EXPORT, new_address()))
    readable = [re.fullmatch(rf"{framework}-shop(.*)\.[0-9a-f]{{10}}", name)[1] for name in names]
    assert sorted(readable) == sorted(["", *group, "-POST-admin-export"])


def test_another_application_shares_nothing(old, deploy):
    user = new_address()
    assert [old.post(LOGIN, user).status for _ in range(6)] == [200] * 5 + [429]
    with deploy([], application="blog") as blog:
        assert sorted(counters(blog.post(LOGIN, user)).values()) == [(5, 1), (100, 1)]


def test_a_second_limit_with_the_same_kind_of_key_is_numbered_and_warns(framework, old, deploy):
    name = name_with_count(old.post(LOGIN, new_address()), 5)
    user = new_address()
    with deploy(second_limit(framework, "")) as new:
        responses = [new.post(LOGIN, user) for _ in range(6)]
        log = new.log()
    assert [response.status for response in responses] == [200] * 5 + [429]
    assert counters(responses[4])[name] == (9, 5)
    assert counters(responses[4])[f"{name}.2"] == (5, 5)
    assert log.count("only its order") == log.count("overrides must be set again") == 1


@pytest.mark.parametrize("framework", ["fastapi"], scope="module")
def test_without_the_variable_a_second_limit_takes_the_name_and_warns(framework, deploy):
    with deploy([], application="") as before, deploy(second_limit(framework, BY_USER), application="") as after:
        name = name_with_count(before.post(LOGIN, new_address()), 5)
        assert [name_with_count(after.post(LOGIN, new_address()), 9) for _ in range(2)] == [name, name]
        assert before.log() == ""
        (warning,) = after.log().splitlines()
    assert "only its order" in warning
    assert "MURMURATE_APPLICATION" in warning
    assert "restarts the counts once" in warning
