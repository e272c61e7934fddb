"""A node that is cut off from a key's owner refuses its quota, although the other nodes can decide it."""

import json
from typing import Any

from ._fields import JSON

# Ends the detail of a refusal that has certainly not been counted.
_NOT_APPLIED = "this attempt changed no durable count"
_MAYBE_APPLIED = "; another node has not answered, so the call may have been applied"
# The causes of a refusal that may be due to the node that was asked.
_CAUSES = ("owner_unreachable", "not_stored")


def has_refusal(result: JSON) -> bool:
    if result.get("allowed"):
        return False
    return any(map(_is_refusal, _answers_of(result)))


class Refusals:
    """The calls of one request, or of one batch, and their answers so far."""

    def __init__(self, body: bytes, result: JSON) -> None:
        request = json.loads(body)
        # The name of a batch's list of calls.
        self._field: str | None = next(iter(request)) if "results" in result else None
        self._calls: list[JSON] = request[self._field] if self._field else [request]
        self._answers = _answers_of(result)

    def result(self) -> JSON:
        return {"results": self._answers} if self._field else self._answers[0]

    def request(self) -> bytes | None:
        """Returns a request for the refused calls that would not count twice, if there are any."""
        calls = [self._calls[i] for i in self._repeatable()]
        if not calls:
            return None
        return json.dumps({self._field: calls} if self._field else calls[0], separators=(",", ":")).encode()

    def replace(self, result: JSON) -> None:
        """Takes the result of `request()`. Raises ValueError or LookupError if it is not one."""
        answers = result["results"] if self._field else [result]
        if not self._field and "allowed" not in result and "needs" not in result:
            raise ValueError("not a decision")
        for i, answer in list(zip(self._repeatable(), answers, strict=True)):
            # A node with other policies may find a call invalid or incomplete. Its refusal then stands.
            if "allowed" in answer:
                self._answers[i] = answer

    def note_doubt(self) -> None:
        """Records that a node may have executed `request()` without answering."""
        for i in self._repeatable():
            decision = _decision_of(self._answers[i])
            decision["detail"] = decision.get("detail", "") + _MAYBE_APPLIED

    def _repeatable(self) -> list[int]:
        found = []
        for i, (call, answer) in enumerate(zip(self._calls, self._answers, strict=True)):
            counts_once = call.get("id") or call.get("peek")
            is_uncharged = _decision_of(answer).get("detail", "").endswith(_NOT_APPLIED)
            if _is_refusal(answer) and (counts_once or is_uncharged):
                found.append(i)
        return found


def _answers_of(result: JSON) -> list[Any]:
    answers: list[Any] = result.get("results", [result])
    return answers


def _decision_of(answer: Any) -> Any:
    """An answer to /v1/admit has its decision in a field."""
    return answer.get("decision", answer)


def _is_refusal(answer: JSON) -> bool:
    if answer.get("allowed") is not False:
        return False
    decision = _decision_of(answer)
    return decision.get("source") == "fail_closed" and decision.get("cause") in _CAUSES
