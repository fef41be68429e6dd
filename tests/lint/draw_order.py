"""Finds random draws whose order C++ leaves to the compiler: in two arguments of a call, or in two operands.

A draw is a call of a generator's method, a call that is handed a generator, or a call of a function or lambda of the same
file that draws from a generator which it does not declare. Generators are known by their names or declarations.
"""

import dataclasses
import re
from collections.abc import Iterator

NAMES = "random|draw|rng|dice|pauses"
GENERATOR = re.compile(rf"\w*(?:{NAMES})\w*")
METHODS = {"NextU64", "Below", "Between", "Chance", "Skewed", "Fill"}
# A name includes its template arguments, whose `,` and `&&` order nothing.
TOKEN = re.compile(r"\w+(?:<[\w\s:,&*<>]*>)?|::|->|&&|\|\||[=!<>]=|\S")
HEADS = {"if", "for", "while", "switch"}
ORDERING = {";", "?", ":", "&&", "||", "="}


@dataclasses.dataclass
class Node:
    """A token, or an opening bracket with what it holds."""
    text: str
    offset: int
    parts: list[Node] = dataclasses.field(default_factory=list)

    def words(self) -> list[str]:
        return [part.text for part in self.parts]

    def is_block(self) -> bool:
        return self.text == "{" and any(part.text == ";" or part.is_block() for part in self.parts)

    def groups(self) -> Iterator[Node]:
        yield self
        for part in self.parts:
            if part.parts:
                yield from part.groups()


def parse(code: str) -> Node:
    declared = set(re.findall(r"\bRandom[&*]? ([a-z]\w*)", code))
    stack = [Node("{", 0)]
    for token in TOKEN.finditer(code):
        if token[0] not in ")]}":
            stack[-1].parts.append(Node("random" if token[0] in declared else token[0], token.start()))
            if token[0] in "([{":
                stack.append(stack[-1].parts[-1])
        elif len(stack) > 1:
            if not stack.pop().parts and [part.text for part in stack[-1].parts[-2:]] == ["(", "{"]:
                stack[-1].parts.append(Node(";", token.start()))  # An empty body ends its definition, too.
    return stack[0]


def is_draw(group: Node, at: int, helpers: set[str]) -> bool:
    """Whether that part of the group is the argument list of a draw."""
    call = group.parts[at]
    if call.text != "(" or at == 0:
        return False
    *before, name = (part.text for part in group.parts[max(0, at - 4):at])
    is_member = before[-1:] in (["."], ["->"], ["::"])
    if is_member and name in METHODS and any(map(GENERATOR.fullmatch, before)):
        return True
    is_handed = name not in HEADS and re.search(rf"(^|, |\. |-> ){GENERATOR.pattern}( ,|$)", " ".join(call.words()))
    return bool(is_handed) or (not is_member and name in helpers)


def helpers_in(root: Node) -> set[str]:
    bodies = []
    for group in root.groups():
        start = 0
        for at, part in enumerate(group.parts):
            if part.text == ";" or part.is_block():
                named = re.search(r"(\w+) (\(|= \[)", " ".join(one.text for one in group.parts[start:at]))
                whole = Node("{", 0, group.parts[start:at + 1])
                if part.parts and named and named[1] not in HEADS and not any("Random" in one.words() for one in whole.groups()):
                    bodies.append((named[1], part))
                start = at + 1
    helpers: set[str] = set()
    while new := {name for name, body in bodies if name not in helpers and
                  any(is_draw(group, at, helpers) for group in body.groups() for at in range(len(group.parts)))}:
        helpers |= new
    return helpers


def unordered_draws(code: str) -> list[int]:
    """Offsets in `code`, which has no comments and no text in its literals."""
    if not re.search(f"Random|{NAMES}", code):
        return []
    root = parse(code)
    helpers = helpers_in(root)
    found = []

    def draws(group: Node) -> bool:
        anywhere = in_operand = in_other_argument = False
        for at, part in enumerate(group.parts):
            if (part.parts and draws(part) and not part.is_block()) or is_draw(group, at, helpers):
                if in_operand or in_other_argument:
                    found.append(part.offset)
                anywhere = in_operand = True
            if part.text == ",":
                in_other_argument = anywhere and group.text == "(" and ";" not in group.words()
            if part.text in ORDERING or part.text == "," or part.is_block() or (at > 0 and group.parts[at - 1].text in HEADS):
                in_operand = False
        return anywhere

    draws(root)
    return found
