"""Whether the history of one register is linearizable.

A depth-first search over the orders that the operations' times allow, which remembers each pair of (operations done, value)
that it has tried. Sources: Wing and Gong, "Testing and Verifying Concurrent Objects" (1993); Lowe, "Testing for Linearizability" (2017).
"""
from __future__ import annotations

import dataclasses
import math
from collections.abc import Iterable
from typing import Literal

ABSENT = ""
STATES_MAX = 2_000_000

Kind = Literal["read", "write", "cas", "delete"]


@dataclasses.dataclass(frozen=True)
class Operation:
    kind: Kind
    value: str  # read or written
    expected: str  # by cas and delete
    succeeded: bool | None  # None: there was no answer, so it may take effect at any later time, or never
    call: float
    answer: float


class TooComplex(Exception):
    pass


def apply(operation: Operation, value: str) -> str | None:
    """The register's next value; None if the operation cannot have had its result now."""
    if operation.kind == "read":
        return value if value == operation.value else None
    # As in Consul, a conditional delete of an absent key succeeds.
    succeeds = operation.kind == "write" or value == operation.expected or (operation.kind == "delete" and value == ABSENT)
    if operation.succeeded is False:
        return None if succeeds else value
    return operation.value if succeeds else None


def is_linearizable(history: Iterable[Operation]) -> bool:
    operations = sorted(history, key=lambda operation: operation.call)
    answered = sum(1 << i for i, operation in enumerate(operations) if operation.succeeded is not None)
    stack = [(0, ABSENT)]
    seen = set(stack)
    while stack:
        done, value = stack.pop()
        if done & answered == answered:
            return True
        first_answer, following = math.inf, []  # nothing that was called after a pending operation's answer can precede it
        for i, operation in enumerate(operations):
            if operation.call > first_answer:
                break
            if done >> i & 1:
                continue
            if operation.succeeded is not None:
                first_answer = min(first_answer, operation.answer)
            after = apply(operation, value)
            if after is not None and (done | 1 << i, after) not in seen:
                following.append((operation.succeeded is not None, -i, (done | 1 << i, after)))
        for _, _, state in sorted(following):  # answered operations are tried first, the oldest of them first
            seen.add(state)
            stack.append(state)
        if len(seen) > STATES_MAX:
            raise TooComplex()
    return False
