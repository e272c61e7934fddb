"""Passes the calls of the OpenAI and Anthropic SDKs to a provider, and charges each
team's budget. See docs/guides/llm-budgets.md."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import httpx
from fastapi import FastAPI, Request, Response
from fastapi.responses import JSONResponse, StreamingResponse
from murmurate import Admission, ASGIMiddleware, AsyncClient, Charge, admission_of
from starlette.middleware import Middleware
from starlette.requests import ClientDisconnect
from starlette.routing import Route
from starlette.types import ASGIApp, Message, Receive, Scope, Send

MAX_TOKENS = 1000
MAX_BODY_BYTES = 32 << 20
OPENAI_PATH = "/v1/chat/completions"
ANTHROPIC_PATH = "/v1/messages"

provider = httpx.AsyncClient(base_url="http://127.0.0.1:9000", timeout=300)


def read_body(app: ASGIApp) -> ASGIApp:
    """Reads the body into scope["body"]: a chunked one does not declare its size."""

    async def read(scope: Scope, receive: Receive, send: Send) -> None:
        body = bytearray()
        try:
            async for chunk in Request(scope, receive).stream():
                body += chunk
                if len(body) > MAX_BODY_BYTES:
                    await fail(413, "the body is too large")(scope, receive, send)
                    return
        except ClientDisconnect:
            return
        scope["body"] = bytes(body)
        body.clear()
        unread = [{"type": "http.request", "body": scope["body"]}]

        async def replay() -> Message:
            return unread.pop() if unread else await receive()

        await app(scope, replay, send)

    return read


client = AsyncClient("127.0.0.1:7380")


def estimate(scope: Scope) -> Charge:
    return {"costs": {"input_tokens": len(scope["body"]), "output_tokens": MAX_TOKENS}}


def limit(app: ASGIApp) -> ASGIApp:
    return ASGIMiddleware(
        app,
        client=client,
        policy="llm",
        attributes=lambda scope: {"team": Request(scope).headers.get("X-Team")},
        charge=estimate,
        settle=True,
    )


async def chat(path: str, request: Request) -> Response:
    admission = admission_of(request.scope)
    try:
        response = await complete(path, restrict(path, request.scope["body"]))
    except ValueError as error:
        admission.report(cost=0)
        return fail(400, str(error))
    except httpx.HTTPError:
        admission.report(cost=0)
        return fail(502, "the provider did not answer")
    if not response.is_success:
        admission.report(cost=0)
    return await relay(response, admission)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    yield
    await client.close()  # sends the last settlements


app = FastAPI(lifespan=lifespan)
layers = [Middleware(read_body), Middleware(limit)]
for path in (OPENAI_PATH, ANTHROPIC_PATH):
    route = Route(path, partial(chat, path), methods=["POST"], middleware=layers)
    app.routes.append(route)


def fail(status: int, message: str) -> Response:
    """Returns an error in the form that the SDKs show."""
    printable = message.encode(errors="replace").decode()
    return JSONResponse({"error": {"message": printable}}, status)


def restrict(path: str, body: bytes) -> dict[str, Any]:
    """Returns the call to send to the provider: it reports its usage, and has at most
    MAX_TOKENS of output. Unknown fields are refused, because some raise the price,
    such as n."""
    asked = parse_object(body)
    if asked is None:
        raise ValueError("the body must be a JSON object")
    call: dict[str, Any] = {"stream": asked.get("stream") is True}
    output = MAX_TOKENS
    for name, value in asked.items():
        if name in ("model", "messages", "system", "temperature"):
            call[name] = value
        elif name in ("max_tokens", "max_completion_tokens"):
            if type(value) is int and value > 0:
                output = min(output, value)
        elif name not in ("stream", "stream_options"):
            raise ValueError(f"the field {name[:80]} is not supported")
    if path == ANTHROPIC_PATH:
        call["max_tokens"] = output
    else:
        call["max_completion_tokens"] = output
        if call["stream"]:
            call["stream_options"] = {"include_usage": True}
    return call


async def complete(path: str, call: dict[str, Any]) -> httpx.Response:
    """Sends a call to the provider. Add your provider's key and other headers here."""
    request = provider.build_request("POST", path, json=call)
    return await provider.send(request, stream=True)


class FullStream(StreamingResponse):
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self.stream_response(send)  # without stopping if the caller leaves


async def relay(response: httpx.Response, admission: Admission) -> Response:
    """Returns the provider's response, and reports the usage in it."""
    content_type = response.headers.get("Content-Type", "application/json")
    if not content_type.startswith("text/event-stream"):
        body = await response.aread()
        report_usage(admission, body)
        return Response(body, response.status_code, media_type=content_type)

    async def chunks() -> AsyncIterator[bytes]:
        unfinished = b""
        # aiter_lines would also split at U+2028, which a completion may contain.
        async for chunk in response.aiter_bytes():
            lines = (unfinished + chunk).split(b"\n")
            unfinished = lines.pop()
            for line in lines:
                report_usage(admission, line)
            yield chunk

    return FullStream(chunks(), response.status_code, media_type=content_type)


def report_usage(admission: Admission, data: bytes) -> None:
    """Reports the usage and the model in a whole response or a line of a stream. Most
    lines have no usage."""
    event = parse_object(data.removeprefix(b"data:")) or {}
    # In Anthropic's first event the output has only begun. The estimate stays if the
    # stream breaks.
    first = event.get("type") == "message_start"
    if first:
        event = event["message"]
    admission.report(usage=event.get("usage"), model=event.get("model"), partial=first)


def parse_object(data: bytes) -> dict[str, Any] | None:
    try:
        value = json.loads(data.decode())
    except (ValueError, RecursionError):
        return None
    return value if isinstance(value, dict) else None
