"""Finds every possible mutant of C++ sources with libclang. Results are cached by the content of each source.

libclang places all that a macro expands to at the macro's name. So the syntax tree gives the extents, and the text between
them says what a node is.
"""

import concurrent.futures
import ctypes
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterator, Sequence

from common import ROOT, Failure
from mutation import libclang, mutation
from mutation.libclang import cindex
from mutation.mutation import (
    ALWAYS,
    BOUNDARY,
    COMPARATORS,
    FALSE,
    FIRST,
    NEGATED,
    NEVER,
    OPERAND,
    SECOND,
    STATEMENT,
    TRUE,
    Mutant,
)

sys.path.append(str(ROOT / "cmake"))
import unity  # noqa: E402

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "orrery" / "mutant-sites"
BATCH_LINES_MAX = 12000  # Most of a parse goes into headers.
COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/", re.DOTALL)
MACRO = re.compile(r"[A-Z][A-Z_]{3,}\(")
MAY_HOLD_SITES = re.compile(r";|\s[<>]=?\s|&&|\|\||std::m(in|ax)")
# Statements that are not meant to change what a node does.
NO_EFFECT = re.compile(r"ORRERY_(?!RETURN_IF_ERROR)|[\w.>()-]*(\.|->)(reserve|shrink_to_fit)\(|[\w.>()-]*observer_?(\.|->)")
TEST_HOOK = re.compile(r"Buggify\(|observer_? [=!]= nullptr")
EXTREME = re.compile(r"std::(min|max)(<[^()]*>)?")
NOT_AT_RUN_TIME = re.compile(r"ORRERY_ASSERT|static_assert")
EXITS = {"RETURN_STMT", "CONTINUE_STMT", "BREAK_STMT"}
BODY_IS_LAST = {"FOR_STMT", "CXX_FOR_RANGE_STMT", "WHILE_STMT", "CASE_STMT", "DEFAULT_STMT"}
SCALARS = {"BOOL", "CHAR_S", "UCHAR", "SHORT", "USHORT", "INT", "UINT", "LONG", "ULONG", "LONGLONG", "ULONGLONG", "DOUBLE",
           "ENUM", "POINTER"}


class Node:
    """A cursor with its extent in the text of its file."""

    def __init__(self, cursor: cindex.Cursor, source: str) -> None:
        extent = cursor.extent
        self.cursor, self.source, self.start, self.end = cursor, source, extent.start.offset, extent.end.offset
        try:
            self.kind: str = cursor.kind.name
        except ValueError:  # The binding lacks some of the library's kinds.
            self.kind = "UNKNOWN"

    @property
    def text(self) -> str:
        return self.source[self.start:self.end]

    def children(self) -> list[Node]:
        nodes = [Node(cursor, self.source) for cursor in self.cursor.get_children()]
        if self.kind == "UNEXPOSED_EXPR" and [node.kind for node in nodes] in (["CALL_EXPR"], ["UNARY_OPERATOR"]):
            nodes[0].start, nodes[0].end = self.start, self.end  # A comparison that C++20 rewrites has a shorter extent.
        return sorted((node for node in nodes if self.start <= node.start < node.end <= self.end), key=lambda node: node.start)

    def is_expression(self) -> bool:
        return self.kind != "UNKNOWN" and self.cursor.kind.is_expression()

    def statements(self) -> list[Node]:
        return self.children() if self.kind == "COMPOUND_STMT" else [self]


class Finder:
    """The mutants of one source."""

    def __init__(self, path: str, source: bytes) -> None:
        self.path = path
        self.source = source.decode("latin-1")  # One character per byte, as libclang counts.
        self.code = COMMENT.sub(lambda comment: " " * len(comment[0]), self.source)

    def mutant(self, kind: str, node: Node, wrapped: Node | None = None, detail: str = "", operator_at: int = 0) -> Mutant:
        line = self.source.count("\n", 0, node.start) + 1
        code = " ".join(node.text.encode("latin-1").decode(errors="replace").split())
        return Mutant(self.path, line, node.start - self.source.rfind("\n", 0, node.start), kind, line + node.text.count("\n"),
                      code[:120], (wrapped or node).start, (wrapped or node).end, detail, operator_at)

    def between(self, left: Node, right: Node) -> str:
        return COMMENT.sub("", self.source[left.end:right.start]).strip()

    def operation(self, node: Node, children: list[Node]) -> tuple[Node, str, Node] | None:
        """The operands and the operator of a binary operation, built in or overloaded."""
        if (node.kind, len(children)) not in (("BINARY_OPERATOR", 2), ("CALL_EXPR", 3)):
            return None
        left, right = children[0], children[-1]
        return (left, self.between(left, right), right) if (left.start, right.end) == (node.start, node.end) else None

    def visit(self, node: Node, in_loop_header: bool = False) -> Iterator[Mutant]:
        text = node.text
        is_constant = node.kind == "STATIC_ASSERT" or (node.kind == "VAR_DECL" and re.match(r"(\w+ )?constexpr ", text))
        is_macro = MACRO.match(text) and node.kind != "BINARY_OPERATOR"
        if is_constant or is_macro or not MAY_HOLD_SITES.search(text) and node.kind not in ("IF_STMT", *BODY_IS_LAST):
            return
        children = node.children()
        bodies = children if node.kind == "COMPOUND_STMT" else children[-1:] if node.kind in BODY_IS_LAST else []
        if node.kind == "IF_STMT":
            bodies = children[-2:] if self.between(children[-2], children[-1]).strip("; \n") == "else" else children[-1:]
            if all(NO_EFFECT.match(statement.text) for body in bodies for statement in body.statements()):
                return
            yield from self.guards(node, children[:-len(bodies)], bodies)
        elif operation := self.operation(node, children):
            yield from self.operators(node, *operation, in_loop_header)
        if node.kind == "CALL_EXPR" and len(children) == 3 and EXTREME.fullmatch(children[0].text):
            yield from (self.mutant(kind, node) for kind in (FIRST, SECOND))
        for child in children:
            if child in bodies and NO_EFFECT.match(child.text):
                continue
            if child in bodies:
                yield from self.statement(child)
            yield from self.visit(child, child not in bodies and (in_loop_header or node.kind == "FOR_STMT"))

    def guards(self, node: Node, header: list[Node], bodies: list[Node]) -> Iterator[Mutant]:
        """An early exit is never taken, and any other body always runs. With an `else`, either branch always runs."""
        condition = header[-1]
        declares = any(part.kind == "VAR_DECL" for part in header)
        if not node.text.startswith("if (") or declares or TEST_HOOK.search(condition.text):
            return
        exits = any(last.kind in EXITS for last in bodies[0].statements()[-1:])
        for kind in (NEVER, ALWAYS) if len(bodies) == 2 else (NEVER,) if exits else (ALWAYS,):
            yield self.mutant(kind, condition)

    def operators(self, node: Node, left: Node, operator: str, right: Node, in_loop_header: bool) -> Iterator[Mutant]:
        if operator in ("&&", "||"):
            for operand in (left, right):
                inner = self.operation(operand, operand.children())
                if not (inner and inner[1] in ("&&", "||")) and not TEST_HOOK.search(operand.text):
                    yield self.mutant(OPERAND, operand, detail=operator)
        # One more turn of a counting loop reads out of bounds, which says little. An ordering compares only with a literal 0.
        elif operator in COMPARATORS and not in_loop_header and "_ordering" not in left.cursor.type.get_canonical().spelling:
            yield self.mutant(BOUNDARY, node, detail=operator, operator_at=self.code.index(operator, left.end))

    def statement(self, node: Node) -> Iterator[Mutant]:
        if node.text.startswith("ORRERY_RETURN_IF_ERROR("):
            yield self.mutant(STATEMENT, node)
        elif node.is_expression() and not MACRO.match(node.text):
            operation = self.operation(node, node.children()) if node.kind == "BINARY_OPERATOR" else None
            if (operation and operation[1] == "=" and re.fullmatch(r"[\w.]+", operation[0].text)
                    and node.cursor.type.get_canonical().kind.name in SCALARS):
                yield self.mutant(STATEMENT, node, wrapped=operation[2], detail=operation[0].text)
            else:
                yield self.mutant(STATEMENT, node)


class WrittenNode(Node):
    """A node whose extent, within the argument of a macro, is where that argument is written."""

    def __init__(self, cursor: cindex.Cursor, source: str) -> None:
        super().__init__(cursor, source)
        self.start, self.end = self.written_at(cursor.extent.start), self.written_at(cursor.extent.end)

    @staticmethod
    def written_at(location: cindex.SourceLocation) -> int:
        offset = ctypes.c_uint()
        cindex.conf.lib.clang_getFileLocation(location, None, None, None, ctypes.byref(offset))
        return offset.value

    def children(self) -> list[Node]:
        return [WrittenNode(cursor, self.source) for cursor in self.cursor.get_children()]


class ConditionFinder(Finder):
    """Forces every condition to false and to true, and negates it. Node code is sampled without these mutants.

    The conditions are those of `if`, of loops and of `?:`. Where they have `&&` or `||`, and wherever else these operators
    stand, each operand is a condition of its own."""

    def visit(self, node: Node, in_loop_header: bool = False) -> Iterator[Mutant]:
        if NOT_AT_RUN_TIME.match(node.text) or node.kind == "VAR_DECL" and re.match(r"(\w+ )?constexpr ", node.text):
            return
        children = node.children()
        if node.kind == "CONDITIONAL_OPERATOR" and self.between(children[0], children[1]) == "?":
            yield from self.conditions(children[0])
        elif self.operands(node):
            yield from self.conditions(node)
        elif node.kind in ("IF_STMT", "WHILE_STMT", "FOR_STMT", "DO_STMT") and re.match(r"(if|while|for) \(|do\b", node.text):
            follows = ";" if node.kind == "FOR_STMT" else ")"
            declared = {child.end for child in children if child.kind == "VAR_DECL"}
            for child in children[:-1] if node.kind != "DO_STMT" else children[1:]:
                if (child.is_expression() and child.end not in declared and self.code[child.end:].lstrip().startswith(follows)
                        and (node.kind != "FOR_STMT" or self.code[:child.start].rstrip().endswith(";"))):
                    yield from self.conditions(child, ends_a_loop=node.kind != "IF_STMT")
        for child in children:
            yield from self.visit(child)

    def operands(self, node: Node) -> list[Node]:
        """The two sides of `&&` or `||`, which may stand within parentheses and behind `!`. Any other node has none."""
        children = node.children()
        if node.kind == "BINARY_OPERATOR" and len(children) == 2 and self.between(*children) in ("&&", "||"):
            return children
        wraps = node.kind in ("PAREN_EXPR", "UNEXPOSED_EXPR") or node.kind == "UNARY_OPERATOR" and node.text.startswith("!")
        return self.operands(children[0]) if wraps and len(children) == 1 else []

    def conditions(self, node: Node, ends_a_loop: bool = False) -> Iterator[Mutant]:
        """A loop that cannot end says nothing about the tests, so its only condition is not forced to true."""
        if operands := self.operands(node):
            for operand in operands:
                yield from self.conditions(operand)
        elif node.text not in ("true", "false"):
            yield from (self.mutant(kind, node) for kind in ((FALSE,) if ends_a_loop else (FALSE, TRUE, NEGATED)))


def parse(root: pathlib.Path, batch: list[unity.Source], flags: Sequence[str], every_condition: bool) -> dict[str, list[Mutant]]:
    """The mutants of each source of a batch."""
    main = str(root / "batch.cc")
    options = [*libclang.options(), "-w", f"-I{root}", *flags]
    unit = cindex.Index.create().parse(main, options, [(main, unity.text_of(batch))])
    if errors := [str(one) for one in unit.diagnostics if one.severity >= cindex.Diagnostic.Error]:
        raise Failure("libclang cannot parse the sources: " + " / ".join(errors[:3]))
    finders = {str(root / source.path): Finder(source.path, (root / source.path).read_bytes()) for source in batch}
    found: dict[str, set[Mutant]] = {source.path: set() for source in batch}
    for cursor in unit.cursor.get_children():
        if cursor.location.file and (finder := finders.get(os.path.normpath(cursor.location.file.name))):
            found[finder.path].update(finder.visit(Node(cursor, finder.source)))
            if every_condition:
                conditions = ConditionFinder(finder.path, finder.source.encode("latin-1"))
                found[finder.path].update(conditions.visit(WrittenNode(cursor, finder.source)))
    for mutants in found.values():
        forced = {(one.start, one.end, one.forced) for one in mutants if one.kind in (FALSE, TRUE)}
        mutants -= {one for one in mutants if one.kind not in (FALSE, TRUE) and (one.start, one.end, one.forced) in forced}
    return {path: sorted(mutants) for path, mutants in found.items()}


def find(root: pathlib.Path, paths: Sequence[str], flags: Sequence[str], jobs: int, cache: pathlib.Path = CACHE,
         every_condition: bool = False) -> list[Mutant]:
    """The mutants of the sources, which are paths below `root`, in a fixed order. `flags`: their -I and -D options.

    `every_condition` adds the mutants of ConditionFinder, which replace those of other kinds that make the same change."""
    modules = (__file__, mutation.__file__, libclang.__file__)
    generator = b"".join(pathlib.Path(module).read_bytes() for module in modules) + bytes([every_condition])
    files = {path: cache / hashlib.sha256(generator + path.encode() + (root / path).read_bytes()).hexdigest() for path in paths}
    cache.mkdir(parents=True, exist_ok=True)
    batches = unity.plan([unity.parse(root, path) for path in paths if not files[path].exists()], BATCH_LINES_MAX)
    with concurrent.futures.ProcessPoolExecutor(jobs) as pool:
        for parsed in [pool.submit(parse, root, batch, flags, every_condition) for batch in batches]:
            for path, mutants in parsed.result().items():
                draft = files[path].with_suffix(f".{os.getpid()}")
                draft.write_text(json.dumps([dataclasses.astuple(mutant) for mutant in mutants]))
                draft.replace(files[path])
    return sorted(Mutant(*fields) for file in files.values() for fields in json.loads(file.read_text()))
