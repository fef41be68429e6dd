"""Which mutants are generated, and that each, switched on in a real program, does what its name says. Needs libclang."""
import array
import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from common import Failure
from mutation import mutant_build, mutant_sites
from mutation.mutation import Mutant

HEADER = """#pragma once
#include <algorithm>
#include <string>
#define ORRERY_ASSERT(condition) ((condition) ? void() : __builtin_trap())
#define ORRERY_RETURN_IF_ERROR(expression) do { if (int error = (expression); error != 0) return error; } while (false)
inline int InHeader(int a) { if (a < 0) return 0; return a; }
inline bool Buggify(const char*) { return false; }
"""

MUTATED = """#include "header.h"
// A non-ASCII comment, ±, must not shift what follows.
int Guard(int a) { if (a == 1) return 7; return a; }
int Body(int a) { int b = 0; if (a != 0) ++b; return b; }
int Either(bool a) { if (a) return 1; else return 2; }
int Operands(bool a, bool b, bool c) { return a && (b || c); }
int Least(int a, int b) { return std::min(a, b); }
int Most(int a, long b) { return std::max<long>(a, b); }
int Below(int a, int b) { return a /* < */ < b; }
int Text(const std::string& a) { return a >= "m"; }
int Store(int a, int b) { a = b; return a; }
int Checked(int a) { ORRERY_RETURN_IF_ERROR(a); return -1; }
int Lambda(int a) { return [&] { a += 2; return a; }(); }
int Nested(int a, int b) { if (int c = a; std::min(c, b) > 0) a = a < b && b < 9; else --a; return a; }
void Nothing() {}
"""

UNMUTATED = """#include "header.h"
int Loop(int n) { for (int i = 0; i < n; ++i) {} return n; }
int Asserts(int a) { ORRERY_ASSERT(a > 0 && a < 9); if (a > 3 && a < 5) ORRERY_ASSERT(a == 4); return a; }
int Constants() { constexpr int k = std::min(1, 2); static_assert(k < 2); if constexpr (sizeof(int) == 4) return k; }
int Declares(int* a) { if (int* b = a) return *b; return 0; }
int Bends(std::string& a) { a.reserve(9); if (Buggify("x")) return 1; return 0; }
"""

MAIN = r"""#include <cstdio>
#include "mutated.cc"
#define SHOW(call) std::printf("%s=%d\n", #call, call)
int main() {
  SHOW(Guard(1)); SHOW(Guard(2)); SHOW(Body(0)); SHOW(Either(true)); SHOW(Either(false));
  SHOW(Operands(0, 1, 0)); SHOW(Operands(1, 0, 0)); SHOW(Operands(1, 1, 0)); SHOW(Operands(1, 0, 1));
  SHOW(Least(1, 2)); SHOW(Least(2, 1)); SHOW(Least(3, 3)); SHOW(Most(1, 2)); SHOW(Most(2, 1));
  SHOW(Below(1, 2)); SHOW(Below(2, 2)); SHOW(Text("m")); SHOW(Text("z")); SHOW(Store(1, 2)); SHOW(Store(3, 3));
  SHOW(Checked(5)); SHOW(Lambda(1)); SHOW(Nested(1, 2)); SHOW(Nested(0, 2));
}
"""

# By line, kind and code: the results that the mutant changes, and how often it would have differed in the clean run.
EFFECTS = {
    (3, "never", "a == 1"): (["Guard(1)=1"], 1),
    (4, "always", "a != 0"): (["Body(0)=1"], 1),
    (4, "statement", "++b"): ([], 0),
    (5, "never", "a"): (["Either(true)=2"], 1),
    (5, "always", "a"): (["Either(false)=1"], 1),
    (6, "operand", "a"): (["Operands(0, 1, 0)=1"], 1),
    (6, "operand", "(b || c)"): (["Operands(1, 0, 0)=1"], 1),
    (6, "operand", "b"): (["Operands(1, 1, 0)=0"], 1),
    (6, "operand", "c"): (["Operands(1, 0, 1)=0"], 1),
    (7, "first", "std::min(a, b)"): (["Least(2, 1)=2"], 1),
    (7, "second", "std::min(a, b)"): (["Least(1, 2)=2"], 1),
    (8, "first", "std::max<long>(a, b)"): (["Most(1, 2)=1"], 1),
    (8, "second", "std::max<long>(a, b)"): (["Most(2, 1)=1"], 1),
    (9, "boundary", "a /* < */ < b"): (["Below(2, 2)=1"], 1),
    (10, "boundary", 'a >= "m"'): (['Text("m")=0'], 1),
    (11, "statement", "a = b"): (["Store(1, 2)=1"], 1),
    (12, "statement", "ORRERY_RETURN_IF_ERROR(a)"): (["Checked(5)=-1"], 1),
    (13, "statement", "a += 2"): (["Lambda(1)=1"], 1),
    (14, "never", "std::min(c, b) > 0"): (["Nested(1, 2)=0"], 1),
    (14, "always", "std::min(c, b) > 0"): (["Nested(0, 2)=1"], 1),
    (14, "boundary", "std::min(c, b) > 0"): (["Nested(0, 2)=1"], 1),
    (14, "first", "std::min(c, b)"): ([], 0),
    (14, "second", "std::min(c, b)"): (["Nested(0, 2)=1"], 2),
    (14, "statement", "a = a < b && b < 9"): ([], 0),
    (14, "operand", "a < b"): ([], 0),
    (14, "operand", "b < 9"): ([], 0),
    (14, "boundary", "a < b"): ([], 0),
    (14, "boundary", "b < 9"): ([], 0),
    (14, "statement", "--a"): (["Nested(0, 2)=0"], 1),
}

CONDITIONS = """#include "header.h"
int Loops(int n) { for (int i = n; i > 9; --i) {} while (n > 5 && n != 7) --n; do ++n; while (n == 0); return n; }
int Choice(int a, int* b) { if (int* c = b) return *c; return !(a == 1 || b) ? 2 : 3; }
int InMacros(int a) { ORRERY_ASSERT(a && a != 9); ORRERY_RETURN_IF_ERROR(a == 4 ? 1 : 0); while (true) return 0; }
"""


class Generator(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name, text in {"header.h": HEADER, "mutated.cc": MUTATED, "unmutated.cc": UNMUTATED}.items():
            (cls.root / name).write_text(text, encoding="utf-8")
        cls.mutants = cls.find("mutated.cc", "unmutated.cc")

    @classmethod
    def find(cls, *paths):
        return mutant_sites.find(cls.root, paths, [], 1, cls.root / "cache")

    def build(self, mutants, main=MAIN, source="mutated.cc"):
        batch = mutant_build.Batch(("g++", "-std=c++23"), "main.o", main, (source,))
        build = mutant_build.Build(self.root, self.root, [batch], ["g++", "main.o"])
        return mutant_build.build_program(build, mutants, self.root / "out", 1)

    def results(self, **variables):
        program = self.root / "out" / "orrery-sim"
        return subprocess.check_output([program], env={**os.environ, **variables}, text=True).splitlines()

    def test_these_mutants_are_found_and_no_others(self):
        self.assertCountEqual([(one.line, one.kind, one.code) for one in self.mutants], EFFECTS)
        self.assertEqual(len({one.name for one in self.mutants}), len(EFFECTS))

    def test_each_switch_changes_only_its_own_code_and_one_that_does_not_compile_is_left_out(self):
        at = MUTATED.encode().index(b"Nothing()")
        broken = Mutant("mutated.cc", 15, 1, "never", 15, "", at, at + 1)
        self.assertEqual(self.build(dict(enumerate([*self.mutants, broken]))), {len(self.mutants)})
        file = self.root / "counts"
        file.write_bytes(bytes(16 * len(self.mutants)))
        clean = self.results(ORRERY_MUTANT_COUNTS=str(file))
        subprocess.run(["g++", "-std=c++23", "-xc++", "-", "-o", "plain"], input=MAIN, text=True, cwd=self.root, check=True)
        self.assertEqual(clean, subprocess.check_output([self.root / "plain"], text=True).splitlines())
        counts = array.array("Q", file.read_bytes())
        for number, one in enumerate(self.mutants):
            changed = [line for line in self.results(ORRERY_MUTANT=str(number)) if line not in clean]
            self.assertEqual((changed, counts[2 * number + 1]), EFFECTS[one.line, one.kind, one.code], one.name)
            self.assertEqual(counts[2 * number] > 0, one.code != "++b", one.name)

    def test_every_condition_is_forced_and_negated_on_request_also_in_a_header(self):
        (self.root / "conditions.cc").write_text(CONDITIONS)
        found = mutant_sites.find(self.root, ["conditions.cc", "header.h"], [], 1, self.root / "cache", every_condition=True)
        both_ways = ["n > 5", "n != 7", "a == 1", "b", "a == 4", "a < 0"]
        for kind, codes in (("always false", ["i > 9", "n == 0", *both_ways]), ("always true", both_ways), ("negated", both_ways),
                            ("operand", []), ("never", [])):
            self.assertCountEqual([one.code for one in found if one.kind == kind], codes, kind)
        main = '#include <cstdio>\n#include "conditions.cc"\nint main() { std::printf("%d %d", InHeader(-1), InHeader(1)); }'
        self.assertEqual(self.build(dict(enumerate(found)), main, "conditions.cc"), set())
        self.assertEqual({one.kind: self.results(ORRERY_MUTANT=str(number))[0] for number, one in enumerate(found)
                          if one.path == "header.h"},
                         {"always false": "-1 1", "always true": "0 0", "negated": "-1 0", "boundary": "0 1"})

    def test_a_source_is_parsed_again_only_if_it_has_changed(self):
        (self.root / "edited.cc").write_text("void F(int& a) { ++a; }\n")
        self.assertEqual([one.code for one in self.find("edited.cc")], ["++a"])
        with mock.patch.object(mutant_sites, "parse", None):
            self.assertEqual([one.code for one in self.find("edited.cc")], ["++a"])
        (self.root / "edited.cc").write_text("void F(int& a) { --a; }\n")
        self.assertEqual([one.code for one in self.find("edited.cc")], ["--a"])

    def test_a_source_that_does_not_parse_is_an_error(self):
        (self.root / "bad.cc").write_text("void F() { Unknown(); }\n")
        with self.assertRaisesRegex(Failure, "cannot parse.*Unknown"):
            self.find("bad.cc")


if __name__ == "__main__":
    unittest.main()
