"""The figures of the rate limit headers, which count in whole seconds.

They follow the rules for a sliding log in httpapi/response/pace.go.
"""

from typing import NamedTuple

from .log import Result

SECOND = 10**9
# Below this period, rounding to seconds can cost over a tenth of the rate.
_SHORT_PERIOD = 10 * SECOND


class Pace(NamedTuple):
    """A rate of `quota` in `window` seconds, of which a caller may spend `units` evenly over `seconds`."""

    quota: int
    window: int
    units: int
    seconds: int


def divide_up(dividend: int, divisor: int) -> int:
    return -(-dividend // divisor)


def pace_of(result: Result) -> Pace:
    if result.limit == 0:
        return Pace(0, divide_up(result.period, SECOND), 0, 0)
    quota, window = _advertised(result)
    at_steady_rate = max(_time_for(result, result.remaining), result.next_unit)
    span = result.retry_after if result.retry_after > 0 else at_steady_rate
    plain = Pace(quota, window, result.remaining, divide_up(span, SECOND))

    refills_at_once = result.period < _SHORT_PERIOD and result.next_unit < SECOND
    if result.retry_after or not refills_at_once:
        return plain
    even = _even_pace(result, plain)
    is_faster = even.units > plain.units and (plain.units > 0 or even.seconds <= plain.seconds * even.units)
    return even if is_faster else plain


def tightest(results: list[Result], paces: list[Pace]) -> Pace:
    """Returns the pace of an admitted request for the headers that describe one rate. It suits the others too."""
    chosen = min(paces, key=lambda pace: (pace.units, -pace.seconds))
    seconds = chosen.seconds
    for result, pace in zip(results, paces, strict=True):
        if pace.units > result.remaining:
            seconds = max(seconds, divide_up(pace.seconds * (chosen.units + 1), pace.units + 1))
    return chosen._replace(seconds=seconds)


def _advertised(result: Result) -> tuple[int, int]:
    """Returns the rate over enough whole seconds that rounding it down costs at most 2%."""
    window = divide_up(result.period, SECOND)
    while True:
        span = window * SECOND
        quota = result.limit * span // result.period
        if quota >= 50 or _time_for(result, quota) >= span - span // 50:
            return quota, window
        window += 1


def _even_pace(result: Result, plain: Pace) -> Pace:
    """Includes the units that return meanwhile. Without them, 10/100ms could promise only 10 a second."""
    count = result.limit
    available = result.remaining + 1
    seconds = divide_up(_time_for(result, available), SECOND)
    if result.period >= SECOND:  # one unit stays in reserve, since r=0 stops a caller for a second
        count -= 1
        available -= 1
    elif result.remaining == 0 and result.next_unit > 2 * result.period // count:  # the caller is not pacing
        return plain
    else:
        seconds = max(seconds, min(divide_up(_time_for(result, 20), SECOND), plain.window))

    units = count * seconds * SECOND // result.period
    if result.next_unit:
        units = min(units, available * seconds * SECOND // result.next_unit)
    return plain._replace(units=min(units - 1, plain.quota), seconds=seconds)


def _time_for(result: Result, units: int) -> int:
    return divide_up(units * result.period, result.limit)
