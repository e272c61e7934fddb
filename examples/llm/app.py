"""Streams completions, and charges each team's budget. See docs/guides/llm-budgets.md."""

import json
from collections.abc import AsyncIterator

import httpx
from fastapi import FastAPI, Request, Response
from fastapi.responses import StreamingResponse
from murmurate import ASGIMiddleware, AsyncClient, Charge, admission_of
from starlette.requests import ClientDisconnect
from starlette.types import Receive, Scope, Send

MAX_TOKENS = 1000


def attributes(scope: Scope) -> dict[str, str | None]:
    r = Request(scope)
    return {"team": r.headers.get("X-Team"), "model": r.query_params.get("model")}


def estimate(scope: Scope) -> Charge:
    size = int(Request(scope).headers.get("Content-Length", 0))
    return {"costs": {"input_tokens": size // 4, "output_tokens": MAX_TOKENS}}


app = FastAPI()
app.add_middleware(
    ASGIMiddleware,
    client=AsyncClient("127.0.0.1:7380", failure_mode="deny"),
    skip=lambda scope: (scope.get("method"), scope["path"]) != ("POST", "/chat"),
    attributes=attributes,
    charge=estimate,
    settle=True,
)


class FullStream(StreamingResponse):
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self.stream_response(send)  # without stopping if the caller leaves


@app.post("/chat")
async def chat(request: Request, model: str) -> Response:
    def report(prompt: int, completion: int) -> None:
        costs = {"input_tokens": prompt, "output_tokens": completion}
        admission_of(request.scope).report(costs=costs)

    async def relay(lines: AsyncIterator[str]) -> AsyncIterator[str]:
        async for line in lines:
            if line.startswith("data: {") and (u := json.loads(line[6:]).get("usage")):
                report(u["prompt_tokens"], u["completion_tokens"])
            yield line + "\n"

    if lines := await complete(model, request):
        return FullStream(relay(lines), media_type="text/event-stream")
    report(0, 0)
    return Response(status_code=502)


provider = httpx.AsyncClient(base_url="http://127.0.0.1:9000", timeout=300)


async def complete(model: str, request: Request) -> AsyncIterator[str] | None:
    """Starts a completion and returns the lines of its stream, or None if that fails."""
    try:
        prompt = (await request.body()).decode(errors="replace")
        body = {
            "model": model,
            "messages": [{"role": "user", "content": prompt}],
            "max_completion_tokens": MAX_TOKENS,
            "stream": True,
            "stream_options": {"include_usage": True},
        }
        call = provider.build_request("POST", "/v1/chat/completions", json=body)
        response = await provider.send(call, stream=True)
    except (ClientDisconnect, httpx.HTTPError):
        return None
    if response.is_success:
        return response.aiter_lines()
    await response.aclose()
    return None
