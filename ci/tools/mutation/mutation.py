"""A generated mutant, and how any number of them are written into one source, each behind its switch (mutant_switch.h)."""

import dataclasses
from collections.abc import Iterator, Mapping

# The kinds. Of two that wrap the same text, the earlier one goes outside.
KINDS = STATEMENT, NEVER, ALWAYS, OPERAND, FALSE, TRUE, NEGATED, BOUNDARY, FIRST, SECOND = (
    "statement", "never", "always", "operand", "always false", "always true", "negated", "boundary", "first", "second")
COMPARATORS = {"<": "less", "<=": "less_equal", ">": "greater", ">=": "greater_equal"}
HELPERS = "::orrery::mutant::"


@dataclasses.dataclass(frozen=True, order=True)
class Mutant:
    """`start` and `end` are the offsets, in bytes, of the text that is wrapped."""
    path: str
    line: int
    column: int
    kind: str
    last_line: int
    code: str  # The affected code on one line, for reports.
    start: int
    end: int
    # OPERAND and BOUNDARY: the operator. STATEMENT: the target if it assigns a scalar; then only the right side is wrapped.
    detail: str = ""
    operator_at: int = 0

    @property
    def name(self) -> str:
        return f"{self.path}:{self.line}:{self.column}:{self.kind}"

    @property
    def forced(self) -> bool | None:
        """The value that replaces a condition. The kinds that do something else have None."""
        return {NEVER: False, FALSE: False, ALWAYS: True, TRUE: True, OPERAND: self.detail == "&&"}.get(self.kind)


@dataclasses.dataclass(frozen=True, order=True)
class Edit:
    offset: int
    order: tuple[int, ...]  # Among the edits at one offset.
    text: str
    removes: int = 0


def edits_of(mutant: Mutant, number: int) -> Iterator[Edit]:
    rank = (KINDS.index(mutant.kind), number)

    def wrap(opening: str, closing: str) -> Iterator[Edit]:
        yield Edit(mutant.start, (2, -mutant.end, *rank), opening)
        yield Edit(mutant.end, (0, -mutant.start, *(-part for part in rank)), closing)

    if mutant.kind == STATEMENT and mutant.detail:
        yield from wrap(f"{HELPERS}Store({number}, {mutant.detail}, ", ")")
    elif mutant.kind == STATEMENT:
        yield from wrap(f"if ({HELPERS}Fires({number}, true)) {{}} else ", "")
    elif mutant.kind == BOUNDARY:
        yield from wrap(f"{HELPERS}Boundary({number}, ::std::{COMPARATORS[mutant.detail]}<>(), {HELPERS}Operands{{", "})")
        yield Edit(mutant.operator_at, (1,), ",", removes=len(mutant.detail))
    elif mutant.kind in (FIRST, SECOND):
        yield Edit(mutant.end - 1, (1,), f", {HELPERS}Order()")  # Equal for both sides, so it is made once.
        yield Edit(mutant.end - 1, (1, *rank), f".Keep({number}, {str(mutant.kind == SECOND).lower()})")
    elif mutant.kind == NEGATED:
        yield from wrap(f"{HELPERS}Negate({number}, static_cast<bool>(", "))")
    else:
        yield from wrap(f"{HELPERS}Force({number}, {str(mutant.forced).lower()}, static_cast<bool>(", "))")


def rewrite(source: bytes, mutants: Mapping[int, Mutant]) -> bytes:
    """The source with its mutants, which are given by number. Every line keeps its number."""
    parts, done = [], 0
    for edit in sorted({edit for number, mutant in mutants.items() for edit in edits_of(mutant, number)}):
        parts += [source[done:edit.offset], edit.text.encode()]
        done = edit.offset + edit.removes
    return b"".join([*parts, source[done:]])
