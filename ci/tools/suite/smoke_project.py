"""A tiny git repository with the real ci/ scripts, presets and compiler flags, and a stand-in for orrery-sim.

The scripts that build other commits, patches or presets run there from start to end in seconds.
"""

import pathlib
import shutil

from common import ROOT, must

BUG_OFF, BUG_ON = "constexpr bool kBug = false;\n", "constexpr bool kBug = true;\n"
PRODUCT_FOLDERS = ("raft/core", "raft/region", "storage", "runtime/rpc", "raft/kv", "txn", "pd")
DIFF = f"\ndiff --git a/bug.h b/bug.h\n--- a/bug.h\n+++ b/bug.h\n@@ -1 +1 @@\n-{BUG_OFF}+{BUG_ON}"

SIMULATOR = r"""#include <stdio.h>
#include <string.h>

#include "bug.h"

int Clamp(int value, bool limited);

int main(int argc, char** argv) {
  if (argc > 1 && strcmp(argv[1], "shrink") == 0) {
    FILE* capsule = fopen(argv[argc - 1], "w");
    if (capsule == nullptr) return 1;
    fputs("[expected]\nsignature = \"safety/lost\"\n", capsule);
    fclose(capsule);
    puts("1 faults (of 9), 2 operations (of 90), 40 bytes, 3 runs in 0 s, 0 CPU s");
    return 0;
  }
  const bool fails = kBug || Clamp(12, true) != 9 || Clamp(-9, true) != -9;
  printf("{\"signature\": \"%s\", \"outcome\": \"x\", \"fingerprint\": \"f\", \"cpu_seconds\": 1, \"kinds\": [], "
         "\"cause_hint\": \"\"}\n", fails ? "safety/lost" : "ok");
  return fails ? 10 : 0;
}
"""

# Like the product's sources, it runs code of a header that the build generates.
PRODUCT_SOURCE = """#include "generated.h"
namespace {
__attribute__((constructor)) void Start() {
  Count();
}
}  // namespace
"""

# The simulator catches two of its six mutants, and takes four of its six branches.
CLAMP_SOURCE = """int Clamp(int value, bool limited) {
  if (limited && value > 9) return 9;
  if (value < -9) return -9;
  return value;
}
"""

# It ends by itself, so that ci/nightly can be given a deadline that no slow machine misses.
FUZZ_SOURCE = """#include <unistd.h>
extern "C" int LLVMFuzzerTestOneInput(const unsigned char*, unsigned long) {
  static int inputs = 0;
  if (++inputs == 1000) _exit(0);
  return 0;
}
"""

BUILD_FILE = r"""cmake_minimum_required(VERSION 4.4)
project(stand_in CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include(options.cmake)
file(GLOB product %s)
add_executable(orrery-sim simulator.cc ${product})
add_custom_target(orrery)
add_custom_target(raft_explore)
file(CONFIGURE OUTPUT gen/generated.h CONTENT "inline int count;\ninline void Count() {\n  ++count;\n}\n")
target_include_directories(orrery-sim SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)
file(WRITE ${CMAKE_BINARY_DIR}/fuzz_corpora/tiny_fuzz ${CMAKE_SOURCE_DIR}/corpus)
if(ORRERY_FUZZERS)
  add_executable(tiny_fuzz fuzz.cc)
  target_link_options(tiny_fuzz PRIVATE -fsanitize=fuzzer)
endif()
"""

FILES = {
    ".gitignore": "/build/\n__pycache__/\n",
    "CMakeLists.txt": BUILD_FILE % " ".join(f"{folder}/*.cc" for folder in PRODUCT_FOLDERS),
    "bug.h": BUG_OFF,
    "simulator.cc": SIMULATOR,
    "raft/kv/clamp.cc": CLAMP_SOURCE,
    "fuzz.cc": FUZZ_SOURCE,
    "corpus/empty": "x",
    "workloads/scenarios/everything.toml": "",
    "faults/mutants/README.md": "# Mutants\n\n## Indistinguishable\n",
    "faults/mutants/01-lost.patch": "Mutant: lost\nBreaks: lost\nRe-creates: nothing\nMarker: none\n" + DIFF,
    "faults/regressions/lost.patch": "Regression: lost\nBug: lost\nFound: here\nProbes: none\nTest: lost_test.py\n" + DIFF,
    "lost_test.py": "",
    "faults/regressions/lost.capsule": '[expected]\nsignature = "safety/lost"\n',
    **{f"{folder}/part.cc": PRODUCT_SOURCE for folder in PRODUCT_FOLDERS},
}


def copy_scripts(root: pathlib.Path) -> None:
    """The copies take `root` for the project, so what they write stays out of build/. They install nothing."""
    shutil.copytree(ROOT / "ci", root / "ci", ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copytree(ROOT / "bench" / "scripts", root / "bench" / "scripts", ignore=shutil.ignore_patterns("__pycache__"))
    (root / "ci" / "deps").write_text("#!/bin/sh\n")


def write_files(root: pathlib.Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def make_stand_in_project(root: pathlib.Path) -> None:
    """HEAD has no bug. The branch `broken` has one commit more, "plant the bug"."""
    def git(*words: str) -> None:
        must(["git", "-c", "user.name=smoke", "-c", "user.email=smoke@example.invalid", "-c", "commit.gpgsign=false", *words],
             f"git {words[0]}", cwd=root)

    copy_scripts(root)
    write_files(root, FILES)
    for name in ("CMakePresets.json", "cmake/options.cmake", ".clang-tidy"):
        shutil.copy(ROOT / name, root)
    # The presets name the first, and ci/tidy plans its batches with the second.
    write_files(root, {name: (ROOT / name).read_text() for name in ("cmake/clang.cmake", "cmake/unity.py")})
    git("init", "-q", "-b", "main")
    git("add", "-A")
    git("commit", "-qm", "start")
    git("checkout", "-qb", "broken")
    write_files(root, {"bug.h": BUG_ON})
    git("commit", "-qam", "plant the bug")
    git("checkout", "-q", "main")


def make_release_project(root: pathlib.Path) -> None:
    """The programs of build/release, one small scenario and the canary. Run its scripts with ORRERY_NO_BUILD."""
    copy_scripts(root)
    write_files(root, {
        "faults/known_failures.toml": (ROOT / "faults" / "known_failures.toml").read_text(),
        "workloads/scenarios/canary.toml": (ROOT / "workloads" / "scenarios" / "canary.toml").read_text(),
        "workloads/scenarios/tiny.toml": 'title = "t"\n[run]\nsafety_seconds = 2\n[[workload]]\nname = "set"\nclients = 1\n'})
    (root / "build").mkdir()
    (root / "build" / "release").symlink_to(ROOT / "build" / "release")
