import pytest
from flask_app import app


@pytest.mark.parametrize("attempt", range(2))
def test_each_test_has_the_whole_limit(murmurate_node, attempt):
    statuses = [app.test_client().post("/flask").status_code for _ in range(6)]
    assert statuses == [200] * 5 + [429]
