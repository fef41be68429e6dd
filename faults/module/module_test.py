"""Workloads in modules, from the installed package, as a user builds and runs them: module_test.py CMAKE BUILD COMPILER"""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

CMAKE, BUILD, COMPILER = sys.argv[1:4]
EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples" / "simulation"
LAB = pathlib.Path()

TRIALS = r"""
#include <orrery/simulation.h>
#include <stdexcept>
using orrery::Status;
using orrery::StatusCode;
using namespace std::chrono_literals;
struct Idle : orrery::simulation::Workload {
  Status Run(Step&) override { return {}; }
  Status Check(Step&) override { return {}; }
};
struct Surface : Idle {
  int set_ups = 0;
  Status SetUp(Step& step) override {
    return ++set_ups < 3 ? Status(StatusCode::kBusy, "later") : step.client().Put("ready", "yes");
  }
  Status Run(Step& step) override {
    const auto ready = step.client().Get("ready");
    if (ready.ok() && *ready != "yes") step.Fail("no-set-up", "");
    const auto before = step.Now();
    step.Sleep(20s);  // Longer than the availability checks let an operation take.
    if (step.Now() - before < 19s || step.Random(7) >= 7 || step.id() < 1024) step.Fail("wrong-step", "");
    return Status(StatusCode::kUnknownOutcome, "for no reason");
  }
  Status Check(Step& step) override {
    if (orrery::ClusterClient::Open({}).status().message().find("Step::client") == std::string::npos) step.Fail("opened", "");
    return step.client().Begin().status();
  }
};
struct Clock : Idle {
  Status Run(Step& step) override {
    step.Sleep(std::chrono::steady_clock::now().time_since_epoch());
    return {};
  }
};
struct Thrower : Idle {
  Status Run(Step&) override { throw std::runtime_error("no such\nseat"); }
};
struct Keeper : Idle {
  std::optional<orrery::ClusterClient> kept;
  Status SetUp(Step& step) override { kept = step.client(); return {}; }
  Status Run(Step&) override { return kept->Put("a", "b"); }
};
struct Early : Idle {
  Status Run(Step& step) override {
    if (step.id() % 1024 == 0) { step.Sleep(1ms); step.Fail("../a b", "<b>"); }
    return step.client().Atomically([&](auto& txn) { step.Sleep(1s); return txn.Put("a", "b"); });
  }
};
struct Unready : Idle {
  Status SetUp(Step&) override { return Status(StatusCode::kNotFound, "never"); }
};
ORRERY_SIMULATION_WORKLOAD("surface", Surface);
ORRERY_SIMULATION_WORKLOAD("clock", Clock);
ORRERY_SIMULATION_WORKLOAD("thrower", Thrower);
ORRERY_SIMULATION_WORKLOAD("keeper", Keeper);
ORRERY_SIMULATION_WORKLOAD("early", Early);
ORRERY_SIMULATION_WORKLOAD("unready", Unready);
"""
# Each workload is named after its function in lower case, and has the signature beside it.
MISTAKES = {
    "Price": ("*nowhere = 1;", "Segmentation fault"),
    "Buyer": ("nowhere[1] = 2;", "Segmentation fault"),
    "Deep": ("volatile char pad[256] = {}; if (pad[0] == 0) Deep(step); pad[1] = 1;", "Segmentation fault"),
    "Dice": ("step.Random(1 + rand());", "calls rand"),
    "Thread": ("std::thread([] {}).join();", "calls pthread_create"),
    "Leave": ("std::exit(0);", "calls exit"),
    "Complain": ('errx(0, "done");', "calls exit"),
    "Stop": ("pthread_exit(nullptr);", "calls pthread_exit"),
    "Twin": ("(void)!fork();", "calls fork"),
    "Number": ("throw 7;", "uncaught int"),
    "Stock": ("assert(step.id() == 0);", "mistakes.cc: step.id() == 0"),
    "Lock": ('static std::mutex guard; const std::lock_guard held(guard); (void)step.client().Put("a", "b");', "blocks"),
    "Wait": ("static std::atomic<int> flag; flag.wait(0);", "blocks"),
}
MISTAKEN = """#include <orrery/simulation.h>
#include <atomic>
#include <cassert>
#include <err.h>
#include <iostream>
#include <mutex>
#include <thread>
#include <unistd.h>
using orrery::simulation::Step;
int* volatile nowhere = nullptr;
template <void (*Mistake)(Step&)> struct Calls : orrery::simulation::Workload {
  orrery::Status Run(Step& step) override { Mistake(step); return {}; }
  orrery::Status Check(Step&) override { return {}; }
};
void Nothing(Step&) {}
void Peek() { volatile char pad[600] = {}; pad[0] = 1; }
void Term();
void Expression() { Peek(); Term(); }
void Term() { Expression(); }
[[noreturn]] void Panic() { abort(); }
struct Last : Calls<Nothing> {
  ~Last() override { std::mutex guard; guard.lock(); guard.lock(); }
};
ORRERY_SIMULATION_WORKLOAD("last", Last);
struct Loud {
  Loud() { std::cout << "{" << std::flush; }
  ~Loud() { std::cout << "}" << std::flush; }
} loud;
""" + "".join(f'void {name}(Step& step) {{ {code} }}\nORRERY_SIMULATION_WORKLOAD("{name.lower()}", Calls<{name}>);\n'
              for name, code in {**{name: code for name, (code, _) in MISTAKES.items()}, "Idle": "",
                                 "Nested": "Term();", "Sell": "Panic();", "Refund": "Panic();",
                                 "Spin": "while (nowhere == nullptr) {}", "Range": "(void)std::string().at(1);",
                                 "Chat": 'std::printf("."); (void)step.client().Put("a", "b");'}.items())
# What the header's macro comes to in any version.
OTHER = """extern "C" bool orrery_simulation_register(unsigned, const char*, void*);
bool registered = orrery_simulation_register(%d, "%s", nullptr);
"""


def run(*words, code=0):
    done = subprocess.run([str(word) for word in words], cwd=LAB, capture_output=True, text=True, check=False)
    assert code is None or done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def simulate(module, *words, code=0):
    return run(LAB / "prefix/bin/orrery-sim", *(["--load", module] if module else []), *words, code=code)


def compiled(name, source):
    (LAB / f"{name}.cc").write_text(source)
    run(COMPILER, "-std=c++20", "-shared", "-fPIC", "-Iprefix/include", f"{name}.cc", "-o", f"{name}.so")
    return f"{name}.so"


def setUpModule():
    global LAB
    LAB = pathlib.Path(tempfile.mkdtemp(prefix="orrery_module_"))
    unittest.addModuleCleanup(shutil.rmtree, LAB)
    run(CMAKE, "--install", BUILD, "--prefix", LAB / "prefix")
    run(CMAKE, "-S", EXAMPLE, "-B", "build", f"-DCMAKE_PREFIX_PATH={LAB / 'prefix'}", f"-DCMAKE_CXX_COMPILER={COMPILER}")
    run(CMAKE, "--build", "build")


class Example(unittest.TestCase):
    BUGGY, FIXED = "build/libtickets.so", "build/libtickets_fixed.so"
    SCENARIOS = ("--scenarios-dir", EXAMPLE / "scenarios")

    def test_the_bug_is_found_shrunk_replayed_and_explained(self):
        for seed in range(1, 21):
            words = ("run", *self.SCENARIOS, "--scenario", "tickets", "--seed", seed, "--json", "--capsule", "found.toml")
            if (signature := json.loads(simulate(self.BUGGY, *words, code=None))["signature"]) != "ok":
                break
        self.assertEqual(signature, "safety/oversold")
        story = simulate(self.BUGGY, "shrink", "found.toml", "--out", "small.toml", "--jobs", 1,
                         "--target-faults", 0, "--target-operations", 4)
        self.assertRegex(story, r"safety/oversold: 0 faults, [2-4] operations")
        seat = re.search(r"two owners: ticket/(\d+)/", story)[1]
        self.assertGreaterEqual(story.count(f" asks for seat {seat}\n"), 2, story)
        replayed = simulate(self.BUGGY, "replay", "small.toml", code=10)
        self.assertIn(f"repro: orrery-sim --load {(LAB / self.BUGGY).resolve()} replay small.toml  # commit ", replayed)
        self.assertNotIn("another fingerprint", replayed)
        self.assertEqual(len(re.findall(r'commit +key "ticket/', simulate(self.BUGGY, "explain", "small.toml"))), 2)
        self.assertIn("name it with --load", simulate(None, "replay", "small.toml", code=1))
        fixed = simulate(self.FIXED, "replay", "small.toml", code=16)
        self.assertRegex(fixed, r"recorded by: .*modules.*\nreplayed by: .*modules")

    def test_the_fix_passes_twice_with_the_same_events(self):
        words = ("check-determinism", *self.SCENARIOS, "--scenario", "tickets", "--seeds", "1..3", "--jobs", 1)
        simulate(self.FIXED, *words)
        simulate(self.FIXED, "campaign", *self.SCENARIOS, "--seeds", 3, "--canary-seeds", 0, "--jobs", 1, "--out", "night")
        results = [json.loads(line) for line in (LAB / "night/results.jsonl").read_text().splitlines()]
        self.assertEqual([result["outcome"] for result in results], ["ok"] * 3)
        self.assertTrue(all(result["acknowledged"] > 0 for result in results), results)


def write_scenario(path, workload):
    (LAB / path).write_text(f"""title = "t"
        cluster = {{ placement = true, random_knobs = false }}
        run = {{ safety_seconds = 0.1, safety_only_percent = 100, liveness_limit_seconds = 5 }}
        workload = [{{ name = "{workload}", clients = 2 }}]""")
    return path


class Boundary(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.module = compiled("mistakes", MISTAKEN)
        (LAB / "none").mkdir()

    def report(self, name, *words):
        """Standard output must hold nothing else."""
        command = [LAB / "prefix/bin/orrery-sim", "--load", self.module, "run", "--json", *words, "--scenario"]
        done = subprocess.run([*command, write_scenario(f"{name}.toml", name)], cwd=LAB, capture_output=True, check=False)
        report = json.loads(done.stdout)
        self.assertEqual(done.returncode, report["exit_code"])
        return report

    def campaign(self, name, code, *words):
        return simulate(self.module, "campaign", "--scenarios-dir", "none", "--canary-seeds", 0, "--seeds", 1, *words,
                        "--scenarios", write_scenario(f"{name}.toml", name), code=code)

    def test_every_way_to_end_a_run_is_the_modules_and_has_its_function(self):
        for name, (_, event) in MISTAKES.items():
            with self.subTest(name):
                report = self.report(name.lower())
                caller = "" if event in ("Segmentation fault", "blocks") else " < Calls::Run"
                self.assertEqual(report["signature"], f"node_crashed/module/{event} @ {name}{caller}")
                self.assertRegex(report["words"], rf"^the module's code for {name.lower()} failed: .*\n  at {name} ")
                self.assertEqual("overflowed" in report["words"], name == "Deep")
        self.assertEqual(self.report("range")["signature"], "safety/exception/std::out_of_range @ Range < Calls::Run")
        self.assertEqual(self.report("nested")["signature"], "node_crashed/module/Segmentation fault @ Expression")
        for name in ("Sell", "Refund"):
            self.assertEqual(self.report(name.lower())["signature"], f"node_crashed/module/Aborted @ Panic < {name}")
        self.assertEqual(self.report("last")["signature"], "node_crashed/module/blocks @ Last::~Last")

    def test_a_step_that_spins_is_named_at_the_limit_of_a_campaign(self):
        text = self.campaign("spin", 12, "--cpu-limit", 6)
        self.assertIn("\nYour module crashed, hung", text)
        self.assertIn("1 x node_crashed/module/hangs @ Calls::Run", text)

    def test_a_pass_needs_calls_of_the_cluster_and_no_output_disturbs_it(self):
        self.assertEqual(self.report("chat")["signature"], "ok")
        self.campaign("chat", 0)
        self.assertIn("did work under faults", self.campaign("idle", 15))

    def test_a_crash_is_replayed_by_its_id_and_from_a_capsule_of_the_last_release(self):
        text = self.campaign("price", 12, "--history", "past", "--new-history")
        self.assertIn("at Price ", simulate(self.module, *re.search(r"replay \w{8} .*", text)[0].split(), code=12))
        self.report("price", "--capsule", "old.capsule")
        (LAB / "old.capsule").write_text((LAB / "old.capsule").read_text().replace("module/", "").replace(" @ Price", ""))
        self.assertIn("is a signature of release 0.4.0", simulate(self.module, "replay", "old.capsule", code=12))
        self.assertIn("at Price ", simulate(self.module, "explain", "old.capsule"))


class Interface(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.module = compiled("trials", TRIALS)

    def trial(self, name, code):
        return simulate(self.module, "run", "--scenario", write_scenario("trial.toml", name), code=code)

    def test_steps_follow_the_set_up_and_may_be_slow_or_give_up(self):
        self.assertIn("2 with an unknown outcome", self.trial("surface", 0))

    def test_a_failure_ends_the_run_while_other_steps_wait(self):
        self.assertRegex(self.trial("early", 10), r"(?s)seed 1: ---a-b\n.*early: <b> \(says early0/client0 #1\)")

    def test_mistakes_of_a_module_are_named(self):
        self.assertIn("code for clock failed: it called clock_gettime", self.trial("clock", 12))
        self.assertRegex(self.trial("thrower", 10), r"(?s)seed 1: exception\n.*no such\\x0aseat")
        self.assertIn("beyond its step", self.trial("keeper", 12))
        self.assertIn("SetUp of unready: never", self.trial("unready", 11))

    def test_what_cannot_be_loaded_is_refused_with_the_cause(self):
        (LAB / "text.so").write_text("text")
        for module, cause in [(compiled("later", OTHER % (2, "mine")), "version 2 of orrery/simulation.h, and this program has"),
                              (compiled("taken", OTHER % (1, "bank")), 'there already is a workload "bank"'),
                              (compiled("named", OTHER % (1, "My name")), "must have 1 to 32 lower-case letters"),
                              (compiled("empty", ""), "it has no ORRERY_SIMULATION_WORKLOAD"),
                              (compiled("needy", "extern int absent; int* needed = &absent;"), "undefined symbol: absent"),
                              ("text.so", "A module is a shared library"), ("absent.so", "No such file"),
                              ("build", "not a file")]:
            said = simulate(module, "list", code=1)
            self.assertIn(f"cannot load {module}: ", said)
            self.assertIn(cause, said)
        self.assertRegex(simulate(self.module, "--load", self.module, "list"), r"surface +From the module trials.so")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
