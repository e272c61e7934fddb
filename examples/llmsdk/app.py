"""Sends a prompt with the OpenAI and Anthropic SDKs, and charges a team's budget for
each call. See docs/guides/llm-budgets.md."""

import sys
from collections.abc import Callable
from typing import Any

import anthropic
import murmurate
import openai
from anthropic.types import Message
from openai.types.chat import ChatCompletion, ChatCompletionChunk
from openai.types.responses import Response

Answer = ChatCompletion | ChatCompletionChunk | Response | Message

MAX_TOKENS = 1000
SYSTEM = "Repeat what the user says, and do not add anything."
team = sys.argv[1] if len(sys.argv) > 1 else "search"
prompt = sys.argv[2] if len(sys.argv) > 2 else "one two three four"

limits = murmurate.Client("127.0.0.1:7380", failure_mode="raise")
gpt = openai.OpenAI(base_url="http://127.0.0.1:9000/v1", api_key="unused")
claude = anthropic.Anthropic(base_url="http://127.0.0.1:9000", api_key="unused")


def within_budget(model: str, call: Callable[[], Answer]) -> None:
    decision = limits.check(
        "llm",
        attributes={"team": team, "model": model},
        costs={"input_tokens": 2000, "output_tokens": MAX_TOKENS},
        receipt=True,
    )
    if not decision.allowed:
        raise RuntimeError("the budget does not allow this call")

    try:
        answer = call()
    except (openai.APIStatusError, anthropic.APIStatusError) as error:
        refused = error.status_code >= 400  # an error within a stream has 200
        if refused and decision.receipt:
            limits.settle(decision.receipt, cost=0)
        raise
    if not decision.receipt:
        return  # no limit applies to this team
    settled = limits.settle(decision.receipt, usage=answer.usage, model=answer.model)
    if money := settled.limits[0].money:
        print(answer.model, money.charged)


chat: dict[str, Any] = {
    "model": "large",
    "max_completion_tokens": MAX_TOKENS,
    "messages": [
        {"role": "system", "content": SYSTEM},
        {"role": "user", "content": prompt},
    ],
}
task: dict[str, Any] = {
    "model": "auto",
    "max_output_tokens": MAX_TOKENS,
    "reasoning": {"effort": "low"},
    "instructions": SYSTEM,
    "input": prompt,
}
message: dict[str, Any] = {
    "model": "large",
    "max_tokens": MAX_TOKENS,
    "system": [
        {"type": "text", "text": SYSTEM, "cache_control": {"type": "ephemeral"}}
    ],
    "messages": [{"role": "user", "content": prompt}],
}


def stream_chat() -> Answer:
    chunk: ChatCompletionChunk
    for chunk in gpt.chat.completions.create(
        stream=True, stream_options={"include_usage": True}, **chat
    ):
        for choice in chunk.choices:
            print(choice.delta.content or "", end="", flush=True)
    return chunk  # the last one has the usage


def stream_task() -> Answer:
    response: Response
    for event in gpt.responses.create(stream=True, **task):
        if event.type == "response.output_text.delta":
            print(event.delta, end="", flush=True)
        elif hasattr(event, "response"):
            response = event.response  # the last one has the usage
    return response


def stream_message() -> Answer:
    with claude.messages.stream(**message) as stream:
        for text in stream.text_stream:
            print(text, end="", flush=True)
        return stream.get_final_message()


within_budget(chat["model"], lambda: gpt.chat.completions.create(**chat))
within_budget(task["model"], lambda: gpt.responses.create(**task))
within_budget(message["model"], lambda: claude.messages.create(**message))

within_budget(chat["model"], stream_chat)
within_budget(task["model"], stream_task)
within_budget(message["model"], stream_message)
