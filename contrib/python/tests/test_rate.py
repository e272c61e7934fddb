import json
from pathlib import Path

from murmurate._rate import parse_rates

CASES = Path(__file__).parents[3] / "policy/routelimit/testdata/rates.json"


def test_rates_have_the_values_that_a_node_gives_them() -> None:
    for text, expected in json.loads(CASES.read_bytes())["valid"].items():
        assert [[rate.count, rate.period_ms] for rate in parse_rates(text)] == expected, text
