"""How a kind of step is declared."""
from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence

Action = Callable[..., None]
SERVERS = ("db", "db", "worker", "web", "migrate", "standby", "other")  # see World.choose_server()


@dataclasses.dataclass
class Kind:
    name: str
    action: Action
    family: str  # empty for the steps that are never drawn
    arguments: Sequence[str]  # the generator draws one of them
    needs: Sequence[str]  # steps that prepare this one
    changes_stack: bool  # such steps do not overlap each other, because either could win
    lasts: bool  # a fault that stays until `repair`
    may_overlap: bool
    quiet: bool  # no other step may be running when it begins
    then: Sequence[str]  # steps that reveal its damage, after the repair


KINDS: dict[str, Kind] = {}


def step(family: str, arguments: Sequence[str] = ("",), needs: Sequence[str] = (), changes_stack: bool = False, lasts: bool = False,
         may_overlap: bool = True, quiet: bool = False, then: Sequence[str] = ()) -> Callable[[Action], Action]:
    def register(action: Action) -> Action:
        name = action.__name__.replace("_", "-")
        KINDS[name] = Kind(name, action, family, arguments, needs, changes_stack, lasts, may_overlap and not lasts and not quiet,
                           quiet, then)
        return action

    return register
