"""Runs the Python libraries for TestRedisLibraries.

e2e/clients/redislibdrivers_test.go has the protocol.
"""

import json
import sys
from functools import partial

from django.conf import settings
from limits import RateLimitItemPerSecond, storage, strategies
from redis import RedisError

URL = f"redis://{sys.argv[1]}"
STORAGE = storage.storage_from_string(URL)
BACKEND = "django.core.cache.backends.redis.RedisCache"
settings.configure(CACHES={"default": {"BACKEND": BACKEND, "LOCATION": URL}})


def limits(strategy, key, limit, seconds):
    return strategy(STORAGE).hit(RateLimitItemPerSecond(limit, seconds), key)


def rest_framework(key, limit, seconds):
    # This module reads the settings when it is imported.
    from rest_framework.throttling import SimpleRateThrottle

    class Throttle(SimpleRateThrottle):
        rate = {1: f"{limit}/second", 86400: f"{limit}/day"}[seconds]

        def get_cache_key(self, request, view):
            return key

    return Throttle().allow_request(None, None)


LIBRARIES = {
    "limits/fixed": partial(limits, strategies.FixedWindowRateLimiter),
    "limits/moving": partial(limits, strategies.MovingWindowRateLimiter),
    "limits/sliding": partial(limits, strategies.SlidingWindowCounterRateLimiter),
    "django-rest-framework": rest_framework,
}


def call(library, key, limit, seconds):
    try:
        return LIBRARIES[library](key, int(limit), int(seconds))
    except RedisError as error:
        return f"{type(error).__name__}: {error}"


for line in sys.stdin:
    *request, calls = line.split()
    print(json.dumps([call(*request) for _ in range(int(calls))]), flush=True)
