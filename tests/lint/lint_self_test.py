#!/usr/bin/env python3
"""Plants offences and looks whether lint.py finds each one, where it stands, and nothing else."""

import os
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import lint  # noqa: E402


def offences(path, text, sibling="", ratchet=None):
    return [(offence.rule, offence.line) for offence in
            lint.check_source(lint.Source(path, text, sibling), ratchet or {})]


class TwoDraws(unittest.TestCase):
    def rules(self, line):
        return [rule for rule, _ in offences("faults/a.cc", f"void F() {{\n  {line}\n}}\n")]

    def test_two_draws_of_one_expression_are_found(self):
        for line in ("Crash(1 + random.Below(60), random.Chance(0.7) ? kPower : kKill);",
                     "f(strike.random.Below(2), strike.random.Below(3));",
                     "const auto x = random_.Below(2) + random_.Below(3);",
                     "x = random.Below(2) + Scale<A, B<C, 2>>(random.Below(3));",
                     "x = random.Below(2) + static_cast<T&&>(random.Below(3));",
                     "Send(Step(favorite, draws), draws.Chance(0.7));",
                     "Put(Key(step.draw), Value(step.draw, 3));",
                     "Put({.size = random.Below(2)}, random.Below(3));",
                     "Put(a ? random.Below(2) : 0, b && random.Chance(0.5));",
                     "Random own(1); Put(own.Below(2), own.Below(3));",
                     "const auto key = [&] { return random.Below(9); }; Put(key(), key());",
                     "int A() { return random_.Below(9); } int B() const { return A(); } int C() { return A() - B(); }",
                     "if (random.Chance(0.5) == random.Chance(0.1)) return;"):
            self.assertEqual(self.rules(line), ["two_draws"], line)

    def test_draws_in_a_certain_order_are_not(self):
        for line in ("if (random.Chance(0.2)) bytes.resize(random.Below(5));",
                     "const auto x = random.Chance(0.6) ? random.Below(2) : random.Below(3);",
                     "Put({Key(random), Value(random)});",
                     "Value(random, random.Below(9));",
                     "Spawn(random.NextU64(), [&] { Put(random.Below(2)); });",
                     "const auto x = random.Below(2); const auto y = random.Below(3);"):
            self.assertEqual(self.rules(line), [], line)


class Bans(unittest.TestCase):
    PLANTED = {
        "clock": ["auto now = std::chrono::system_clock::now();", "auto t = steady_clock::now();",
                  "clock_gettime(CLOCK_REALTIME, &at);", "long t = time(nullptr);"],
        "random": ["std::random_device device;", "int x = rand();", "getrandom(&x, 8, 0);", "std::mt19937 engine(1);"],
        "thread": ["std::thread helper([] {});", "std::async([] {});", "std::this_thread::yield();"],
        "sleep": ["std::this_frame::sleep_for(x);", "usleep(5);", "sleep(1);"],
        "getenv": ['const char* home = getenv("HOME");'],
        "thread_local": ["  thread_local int depth;"],
        "pointer_hash": ["size_t h = std::hash<Peer*>()(peer);"],
        "pointer_order": ["std::map<Peer*, int> order;", "std::set<const Peer*> order;"],
        "assert": ["assert(x > 0);", "#include <cassert>"],
    }

    def test_each_is_found_in_node_code(self):
        for rule, lines in self.PLANTED.items():
            for line in lines:
                with self.subTest(line=line):
                    found = offences("server/a.cc", f"void F() {{\n  {line}\n}}\n")
                    self.assertIn((rule, 2), found)

    def test_none_is_found_where_the_operating_system_belongs(self):
        for path in ("runtime/real/a.cc", "tests/contracts/a.cc", "ci/bench/a.cc", "raft/core/a_test.cc"):
            for rule, lines in self.PLANTED.items():
                for line in lines:
                    self.assertNotIn(rule, [r for r, _ in offences(path, f"void F() {{\n  {line}\n}}\n")])

    def test_each_message_names_the_replacement(self):
        for rule, _, message in lint.NODE_BANS:
            self.assertRegex(message, r"use |pass |make it |order by |hash an ", rule)

    def test_comments_strings_and_other_words_are_not_code(self):
        clean = ('// steady_clock::now() and rand() would be wrong here\n'
                 'const char* kText = "std::thread sleep(1) getenv(x)";\n'
                 "/* thread_local\n   rand() */\n"
                 'const char* kRaw = R"(assert(1))";\n'
                 "void F() {\n  scheduler.SleepFor(span);\n  operand(1);\n  message.time(0);\n  static_assert(true);\n"
                 "  const int big = 1'000'000;\n  ORRERY_ASSERT(big > 0);\n}\n")
        self.assertEqual(offences("server/a.cc", clean), [])

    def test_a_waiver_needs_its_rule_and_a_reason(self):
        line = "  usleep(5);"
        self.assertEqual(offences("server/a.cc", f"void F() {{\n{line}  // lint: allow(sleep) for the test\n}}\n"), [])
        self.assertEqual(offences("server/a.cc", f"void F() {{\n  // lint: allow(sleep) for the test\n{line}\n}}\n"), [])
        self.assertEqual(offences("server/a.cc", f"void F() {{\n{line}  // lint: allow(sleep)\n}}\n"), [("sleep", 2)])
        self.assertEqual(offences("server/a.cc", f"void F() {{\n{line}  // lint: allow(clock) no\n}}\n"), [("sleep", 2)])


class Unordered(unittest.TestCase):
    def test_walks_are_found_also_over_members_of_the_header(self):
        header = "class A {\n  std::unordered_map<int, std::vector<int>> peers_;\n};\n"
        body = "void A::F() {\n  for (auto& [id, peer] : peers_) Use(peer);\n  auto first = peers_.begin();\n}\n"
        self.assertEqual(offences("server/a.cc", body, header), [("unordered", 2), ("unordered", 3)])

    def test_lookups_and_ordered_walks_are_fine(self):
        body = ("void F() {\n  std::unordered_set<int> seen;\n  std::map<int, int> order;\n  seen.insert(1);\n"
                "  for (auto& entry : order) Use(entry);\n  Use(seen.find(2) == seen.end());\n}\n")
        self.assertEqual(offences("server/a.cc", body), [])


class MutableState(unittest.TestCase):
    def test_globals_and_statics_are_found(self):
        for line in ("int counter = 0;", "static Cache cache;", "std::map<int, int> registry;", "inline int x{5};"):
            self.assertEqual(offences("server/a.cc", f"namespace orrery {{\n{line}\n}}\n"), [("global", 2)], line)
        self.assertEqual(offences("server/a.cc", "void F() {\n  static int calls = 0;\n}\n"), [("global", 2)])

    def test_constants_functions_and_types_are_not(self):
        clean = ("namespace orrery {\nconstexpr int kLimit = 5;\nconst Bytes kEmpty;\nstatic int Helper(int x);\nclass Forward;\n"
                 "using Name = std::string;\nint F();\nstruct S {\n  int member = 0;\n  static Status Ok();\n"
                 "  static constexpr int kX = 1;\n};\n}\n")
        self.assertEqual(offences("server/a.cc", clean), [])


class Includes(unittest.TestCase):
    def test_the_folder_table(self):
        for path, target, wrong in (
                ("raft/core/raft.cc", "runtime/base/status.h", False),
                ("raft/core/raft.cc", "runtime/clock.h", True),
                ("raft/core/raft_test.cc", "storage/engine.h", True),
                ("runtime/base/status.h", "runtime/clock.h", True),
                ("storage/engine.h", "runtime/disk.h", False),
                ("storage/engine.h", "raft/core/raft.h", True),
                ("storage/engine_test.cc", "sim/world.h", False),
                ("client/kv_client.cc", "api/kv_api.h", False),
                ("client/kv_client.cc", "server/kv_api.h", True),
                ("client/kv_client.cc", "pd/decisions.h", True),
                ("client/kv_client.cc", "server/node.h", True),
                ("sim/world.h", "storage/engine.h", True),
                ("server/node.cc", "sim/world.h", True),
                ("server/node.cc", "runtime/real/real_process.h", True),
                ("runtime/rpc/rpc.cc", "runtime/real/real_process.h", True),
                ("cli/main.cc", "runtime/real/real_process.h", False),
                ("cli/main.cc", "server/offline/migration/migration.h", False),
                ("client/kv_client.cc", "api/protocol/accept.h", True),
                ("client/kv_client.cc", "client/backup/job.h", True),
                ("server/node.cc", "api/protocol/accept.h", False),
                ("server/node.cc", "server/offline/migration/migration.h", True),
                ("server/store/admission.cc", "server/redis/data/layout.h", True),
                ("server/redis/data/layout.cc", "server/redis/store_leaders.h", True),
                ("workloads/bank.cc", "faults/plan.h", True),
                ("faults/plan.cc", "workloads/bank.h", False)):
            text = f'#pragma once\n#include "{target}"\n'
            self.assertEqual(offences(path, text), [("include", 2)] if wrong else [], (path, target))

    def test_the_order_within_redis(self):
        layers = ("data", "cluster", "commands", "lua", "session", "testing")
        for at, layer in enumerate(layers):
            for other_at, other in enumerate(layers):
                text = f'#include "server/redis/{other}/b.h"\n'
                wrong = other_at > at
                self.assertEqual(offences(f"server/redis/{layer}/a.cc", text), [("include", 1)] if wrong else [], (layer, other))
                self.assertEqual(offences(f"server/redis/{layer}/a_test.cc", text), [], (layer, other))

    def test_cycles_between_top_level_folders_are_found_also_through_tests(self):
        def cycles(**includes):
            sources = [lint.Source(f"{folder}/a_test.cc", "\n" + text) for folder, text in includes.items()]
            return sorted((offence.path, offence.line) for offence in lint.check_cycles(sources))

        chain = {"cli": '#include "faults/a.h"', "faults": '#include "server/a.h"', "server": '#include "txn/a.h"'}
        self.assertEqual(cycles(**chain, txn='#include "txn/b.h"\n// #include "faults/a.h"'), [])
        self.assertEqual(cycles(**chain, txn='#include "server/store/a.h"'), [("server/a_test.cc", 2), ("txn/a_test.cc", 2)])
        self.assertEqual(cycles(**chain, txn='#include "faults/a.h"'),
                         [("faults/a_test.cc", 2), ("server/a_test.cc", 2), ("txn/a_test.cc", 2)])

    def test_libraries_stay_behind_their_interfaces(self):
        self.assertEqual(offences("server/a.cc", "#include <rocksdb/db.h>\n"), [("include", 1)])
        self.assertEqual(offences("storage/a.cc", "#include <rocksdb/db.h>\n"), [])
        self.assertEqual(offences("client/a.cc", "#include <boost/asio/post.hpp>\n"), [("include", 1)])


class Shape(unittest.TestCase):
    def test_words_and_pragma(self):
        self.assertEqual(offences("server/a.h", "int F();  // TODO later\n"), [("todo", 1), ("pragma_once", 1)])

    def test_an_error_keeps_its_reason(self):
        self.assertEqual(offences("cli/a.cc", "Status F() {\n  return Status(\n      a.b.code(), text);\n}\n"), [("reason", 2)])
        self.assertEqual(offences("cli/a.cc", "Status F() {\n  return {a.code(), a.reason(), text};\n}\n"), [])

    def test_command_lines_have_one_reader(self):
        for call in ("app.parse(argc, argv)", "std::strtoull(text, nullptr, 0)", "CLI::detail::split(list, ',')"):
            self.assertIn(("value_reader", 2), offences("cli/a.cc", f"void F() {{\n  {call};\n}}\n"))
        self.assertEqual(offences("cli/a.cc", "void F() {\n  ParseCommandLine(app, argc, argv);\n}\n"), [])

    def test_a_command_writes_files_through_one_function(self):
        text = "void F() {\n  std::ofstream(path) << value;\n}\n"
        self.assertEqual(offences("cli/a.cc", text), [("output_file", 2)])
        self.assertEqual(offences("cli/a_test.cc", text), [])

    def test_long_files_and_functions_and_their_ratchet(self):
        body = "".join(f"  Use({i});\n" for i in range(70))
        text = "namespace orrery {\n\nclass A {\n public:\n  int x() const { return x_; }\n};\n\nvoid A::Long() {\n" + body + "}\n}\n"
        self.assertEqual(offences("server/a.cc", text), [("function_size", 8)])
        self.assertEqual(offences("server/a.cc", text, ratchet={("server/a.cc", "A::Long"): 72}), [])
        self.assertEqual(offences("server/a.cc", text, ratchet={("server/a.cc", "A::Long"): 71}), [("function_size", 8)])
        self.assertEqual(offences("server/a.cc", "\n" * 601), [("file_size", 1)])
        self.assertEqual(offences("server/a.cc", "\n" * 601, ratchet={("file", "server/a.cc"): 601}), [])

    def test_classes_with_many_fields_and_their_ratchet(self):
        def text(fields):
            return "\nclass A final : public B<int> {\n" + "".join(f"  int x{i}_;\n" for i in range(fields)) + "};\n"

        ratchet = {("server/a.cc", "A"): 27}
        self.assertEqual(offences("server/a.cc", text(25)), [])
        self.assertEqual(offences("server/a.cc", text(26)), [("class_size", 2)])
        self.assertEqual(offences("server/a.cc", text(27), ratchet=ratchet), [])
        self.assertEqual(offences("server/a.cc", text(28), ratchet=ratchet), [("class_size", 2)])
        self.assertEqual(offences("server/b.cc", text(27), ratchet=ratchet), [("class_size", 2)])

    def test_only_data_members_are_fields(self):
        for members, fields in (
                ("std::map<int, std::pair<A, B>> a_; std::function<void(int, int)> b_ = {};", 2),
                ("int a = Max(1, 2), b = 1 << 3; Queue c_{1, [this] { Wake(); }}; char d[4]; void (*e)(int);", 5),
                ("int F() const { return a_; } private: int a_; void G() {} Bytes b_;", 2),
                ("A() : a_{1}, b_(2) {} int a_; ~A() override = default; virtual void F(int x = 0) = 0;", 1),
                ("enum class E { kA, kB }; struct In { int a; int b; }; class Later; In in_; struct { int c; } d_;", 2),
                ("using T = int; friend class B; static constexpr int kA = 1; bool operator==(const A&) const = default;", 0),
                ("template <class T = int> void F(T) {} int a_;", 1)):
            self.assertEqual(next(lint.classes(f"struct A {{ {members} }};")), ("A", 1, fields), members)
        self.assertEqual(list(lint.classes("enum class E { kA };\nclass A::B {\n  struct C { int a; };\n};")),
                         [("A::B", 2, 0), ("C", 3, 1)])

    def test_functions_are_measured_one_by_one(self):
        text = ("template <class T>\nclass A {\n  void F() {\n    if (x) {\n    }\n  }\n};\n"
                "template <class F>\nvoid G(F&& f) {\n  f();\n}\nconst int kTable[] = {\n1,\n};\n"
                "A::A(int x)\n    : x_(x) {\n}\n")
        self.assertEqual(list(lint.functions(text)), [("F", 3, 4), ("G", 8, 4), ("A::A", 15, 3)])


class Retries(unittest.TestCase):
    LOOP = "void F() {\n  while (!deadline.PassedAt(now)) {\n    scheduler.SleepFor(kPause);\n  }\n}\n"
    CALL = "void F() {\n  rpc_.CallAsync(to, method, request, deadline);\n}\n"

    def test_private_loops_and_direct_calls_are_found_in_the_product_only(self):
        for text, rule in ((self.LOOP, "retry_loop"), (self.CALL, "direct_call")):
            self.assertEqual(offences("server/a.cc", text), [(rule, 2)])
            self.assertEqual(offences("server/a_test.cc", text), [])
            self.assertEqual(offences("workloads/a.cc", text), [])

    def test_waivers_are_counted(self):
        waived = self.CALL.replace("  rpc_", "  // lint: allow(direct_call) a reason\n  rpc_")
        self.assertEqual(offences("server/a.cc", waived), [])
        sources = [lint.Source(f"server/a{i}.cc", waived) for i in range(11)]
        self.assertEqual(list(lint.check_retry_counts(sources[:10])), [])
        self.assertEqual([offence.rule for offence in lint.check_retry_counts(sources)], ["direct_call"])


class Program(unittest.TestCase):
    def test_the_exit_code_tells(self):
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lint.py")
        with tempfile.TemporaryDirectory() as root:
            os.makedirs(os.path.join(root, "server"))
            path = os.path.join(root, "server/a.cc")
            for text, code in (("int F() {\n  return 1;\n}\n", 0), ("void F() {\n  usleep(1);\n}\n", 1)):
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text)
                done = subprocess.run([sys.executable, script, "--root", root, "--no-format"], capture_output=True,
                                      text=True, check=False)
                self.assertEqual(done.returncode, code, done.stdout)
        self.assertIn("server/a.cc:2: [sleep] `usleep(` blocks the loop; use Scheduler::SleepFor", done.stdout)


if __name__ == "__main__":
    unittest.main()
