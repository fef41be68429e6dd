"""Batching never changes what a name in a source means."""
import pathlib
import tempfile
import unittest

import unity


def local(text):
    return f"namespace {{\n{text}\n}}  // namespace\n"


def plan(**texts):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, text in texts.items():
            (root / name).write_text(text)
        return unity.plan([unity.parse(root, name) for name in texts if name != "header"])


def batches(**texts):
    return ["".join(source.path for source in batch) for batch in plan(**texts)]


class Batches(unittest.TestCase):
    def test_sources_that_declare_one_name_stay_apart(self):
        for declaration in ("int F() { return 1; }", "constexpr int kA = 1;", "struct S {};", "constexpr char kA[] = {};",
                            "template <class T>\nT F(T t);", "std::function<void(int x)> F();", "enum { kA, kB };",
                            "enum class E { kA };", "const Duration kA{3};", "[[noreturn]] void F();"):
            self.assertEqual(batches(a=local(declaration), b=local(declaration), c="int G();"), ["ac", "b"], declaration)

    def test_a_local_overload_is_not_visible_to_other_callers(self):
        for declaration in (local("int F(int);"), "static int F(int);", "static std::string F(int);"):
            self.assertEqual(batches(a=declaration, b="int G() { return F(1); }"), ["ba"], declaration)

    def test_a_local_name_meets_no_header_of_another_source(self):
        self.assertEqual(batches(header="int F();", a='#include "header"', b=local("int F();")), ["a", "b"])

    def test_members_comments_and_strings_are_no_mentions(self):
        self.assertEqual(batches(a=local("int F();"), b='void G() { x.F(); y->F("F"); }  // F'), ["ab"])

    def test_only_identical_aliases_share_a_batch(self):
        self.assertEqual(batches(a="using K = A::K;", b="using K = B::K;", c="using K = A::K;"), ["ac", "b"])

    def test_directives_and_macros_reach_no_other_source(self):
        self.assertEqual(batches(a="using namespace x;", b="#define Y 1", c=""), ["ca", "b"])

    def test_conventional_names_are_numbered(self):
        [batch] = plan(a=local("int kCommands;"), b=local("int kCommands;"))
        self.assertIn('#define kCommands kCommands_1\n#include "b"\n#undef kCommands\n', unity.text_of(batch))

    def test_batches_are_bounded(self):
        half = "\n" * (unity.BATCH_LINES_MAX // 2)
        self.assertEqual(batches(a=half, b=half, c=half), ["ab", "c"])

    def test_a_source_keeps_its_earlier_place_unless_its_names_forbid_it(self):
        def again(*sources):
            return ["".join(one.path for one in batch) for batch in unity.plan(list(sources), 10, earlier=["ab", "c", "x"])]

        a, b, c, d = (unity.Source(path, lines=5) for path in "abcd")
        self.assertEqual(again(unity.Source("a", lines=6), b, c, d), ["ab", "cd"])
        twins = [unity.Source(path, 5, frozenset("F"), {"F": None}) for path in "ab"]
        self.assertEqual(again(*twins, c), ["a", "cb"])
        self.assertEqual(again(a, c), ["a", "c"])


if __name__ == "__main__":
    unittest.main()
