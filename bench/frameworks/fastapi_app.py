"""A FastAPI application with one route, behind the limiter that BENCH_LIMITER names. See ../frameworks.go."""

import os
from collections.abc import Awaitable, Callable
from functools import partial

import limits
import murmurate
from fastapi import Depends, FastAPI, HTTPException, Request, Response
from starlette.datastructures import Headers
from starlette.types import ASGIApp, Receive, Scope, Send

STORE = os.environ["BENCH_STORE"]
RATE = os.environ["BENCH_COUNT"] + "/hour"


def api_key(request: Request) -> str:
    return request.headers["x-api-key"]


def redis_counter() -> Callable[[str], bool]:
    """Returns a function that counts a request of a key. It blocks the event loop, which takes the least CPU."""
    strategy = limits.strategies.FixedWindowRateLimiter(
        limits.storage.RedisStorage(f"redis://{STORE}")
    )
    return partial(strategy.hit, limits.parse(RATE))


def limits_middleware(app: ASGIApp) -> ASGIApp:
    hit = redis_counter()

    async def limited(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or hit(Headers(scope=scope)["x-api-key"]):
            await app(scope, receive, send)
        else:
            await Response(status_code=429)(scope, receive, send)

    return limited


def bare_refusal(app: ASGIApp) -> ASGIApp:
    async def refusing(scope: Scope, receive: Receive, send: Send) -> None:
        handle = Response(status_code=429) if scope["type"] == "http" else app
        await handle(scope, receive, send)

    return refusing


def limits_dependency() -> Callable[[Request], Awaitable[None]]:
    hit = redis_counter()

    async def limited(request: Request) -> None:
        if not hit(api_key(request)):
            raise HTTPException(status_code=429)

    return limited


app = FastAPI()
dependencies = []
match os.environ["BENCH_LIMITER"]:
    case "no limiter":
        pass
    case "bare refusal":
        app.add_middleware(bare_refusal)
    case "limits in middleware":
        app.add_middleware(limits_middleware)
    case "limits in a dependency":
        dependencies.append(Depends(limits_dependency()))
    case "policy middleware":
        app.add_middleware(
            murmurate.ASGIMiddleware, client=murmurate.AsyncClient([STORE])
        )
    case "one-line limit":
        import murmurate.fastapi

        dependencies.append(Depends(murmurate.fastapi.limit(RATE, key=api_key)))
    case unknown:
        raise ValueError(f"BENCH_LIMITER: unknown limiter {unknown!r}")


@app.get("/search", dependencies=dependencies)
async def search() -> dict[str, bool]:
    return {"ok": True}
