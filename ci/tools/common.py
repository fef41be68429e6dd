"""What the scripts of ci/ share: building, children that never outlive us, simulation runs, ports."""

import atexit
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable

from cpu_limit import usable_cpus
from process_tree import adopt_orphans, end_descendants

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = ROOT / "build"
CPUS = usable_cpus()
START = time.monotonic()

EXIT_CODES = {
    0: "ok", 1: "usage", 10: "safety", 11: "no progress", 12: "node crashed", 13: "nondeterminism",
    14: "harness", 15: "undecided", 16: "not reproduced",
}


class Failure(Exception):
    """Something went wrong that its message explains; no traceback wanted."""


class Progress:
    """Once started, it prints a line whenever the script and its children have been silent for a whole period."""

    def __init__(self) -> None:
        self.step, self.step_began, self.lines_said = "starting", 0.0, 0
        self._stopped = threading.Event()

    def start(self, logs: Callable[[], Iterable[pathlib.Path]] = tuple, period: float = 20) -> None:
        """The line quotes the end of the newest of `logs`, if the current step has written to it."""
        threading.Thread(target=self._watch, args=(logs, period), daemon=True).start()

    def stop(self) -> None:
        self._stopped.set()

    def _output(self) -> tuple[int, int]:
        """Changes with any output. That of children shows in the time of the last write, where the system keeps it."""
        return self.lines_said, os.fstat(1).st_mtime_ns

    def _news(self, logs: Iterable[pathlib.Path]) -> str:
        with contextlib.suppress(OSError, ValueError, IndexError):  # There may be no log, or an empty one.
            written, log = max((path.stat().st_mtime, path) for path in logs)
            if written >= self.step_began:
                with log.open("rb") as file:
                    file.seek(max(0, log.stat().st_size - 4096))
                    return f"  {log.name}: {file.read().decode(errors='replace').strip().splitlines()[-1][:100]}"
        return ""

    def _watch(self, logs: Callable[[], Iterable[pathlib.Path]], period: float) -> None:
        erase = "\r\x1b[K" * os.isatty(1)  # Ninja and ctest leave their status line open.
        before = self._output()
        while not self._stopped.wait(period):
            if self._output() == before:
                line = f"{erase}still at work: {self.step}  [{time.monotonic() - START:.0f} s]{self._news(logs())}\n"
                with contextlib.suppress(OSError):
                    os.write(1, line.encode())  # A fork could inherit the lock that print takes.
            before = self._output()


progress = Progress()


def say(text=""):
    progress.lines_said += 1
    print(text, flush=True)


def heading(title):
    """With the time since the start."""
    progress.step, progress.step_began = title, time.time()
    say(f"== {title}  [{time.monotonic() - START:.0f} s]")


def section(title):
    say()
    heading(title)


@contextlib.contextmanager
def stage(title):
    """A section that ends with the time it took."""
    section(title)
    began = time.monotonic()
    yield
    say(f"{title}: {time.monotonic() - began:.0f} s")


def explain(error):
    """An exception as one sentence. ORRERY_TRACEBACK=1 prints the traceback as well."""
    if os.environ.get("ORRERY_TRACEBACK"):
        traceback.print_exception(error)
    if isinstance(error, Failure):
        return str(error)
    if isinstance(error, OSError) and error.filename:
        return f"cannot use {error.filename}: {error.strerror}"
    frames = traceback.extract_tb(error.__traceback__)
    place = ([frame for frame in frames if frame.filename.startswith(str(ROOT))] or frames)[-1]
    return (f"unexpected {type(error).__name__} at {pathlib.Path(place.filename).name}:{place.lineno}: {error} "
            "(ORRERY_TRACEBACK=1 shows more)")


def run_main(name, main):
    """Runs a script: an error in any thread becomes one line and exit code 1. No process that it has started outlives it."""
    def interrupt(number, _):
        _interrupted.set()
        end_descendants()  # At once, because other threads may be waiting for them.
        raise KeyboardInterrupt if number == signal.SIGINT else SystemExit(128 + number)

    adopt_orphans()
    atexit.register(end_descendants)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number == signal.SIGTERM or signal.getsignal(number) != signal.SIG_IGN:  # nohup means it.
            signal.signal(number, interrupt)
    failed = threading.Event()

    def fail(error):
        failed.set()
        say(f"{name}: {explain(error)}")

    threading.excepthook = lambda raised: fail(raised.exc_value)
    try:
        code = main() or int(failed.is_set())
    except KeyboardInterrupt:
        say(f"{name}: interrupted")
        code = 130
    except BrokenPipeError:
        code = 141
    except Exception as error:
        fail(error)
        code = 1
    sys.exit(code)


# --- Children ---------------------------------------------------------------------------------------------------------

_children = set()
_children_lock = threading.Lock()
_interrupted = threading.Event()


def start(command, **options):
    """Starts a process in a group of its own, which is ended with us."""
    command = [str(word) for word in command]
    if _interrupted.is_set() and threading.current_thread() is not threading.main_thread():  # That one may clean up.
        raise Failure(f"{command[0]} is not started after an interruption")
    try:
        process = subprocess.Popen(command, start_new_session=True, cwd=options.pop("cwd", ROOT), **options)
    except OSError as error:
        raise Failure(f"cannot start {command[0]}: {error.strerror}") from error
    with _children_lock:
        _children.add(process)
    return process


def stop(process, patience=15.0):
    """SIGTERM to the group, SIGKILL when patience ends. Returns the exit code."""
    if process.poll() is None:
        _signal_group(process, signal.SIGTERM)
        try:
            process.wait(patience)
        except subprocess.TimeoutExpired:
            _signal_group(process, signal.SIGKILL)
            process.wait()
    with _children_lock:
        _children.discard(process)
    return process.returncode


def _signal_group(process, number):
    try:
        os.killpg(process.pid, number)
    except ProcessLookupError:
        pass


@atexit.register
def _stop_all():
    with _children_lock:
        left = [child for child in _children if child.poll() is None]
    for child in left:
        _signal_group(child, signal.SIGTERM)
    for child in left:
        stop(child, patience=5.0)


class Finished:
    """What came of a command. `seconds` is wall time; exit_code None: it ran out of time and was killed."""

    def __init__(self, exit_code, output, errors, seconds):
        self.exit_code, self.output, self.errors, self.seconds = exit_code, output, errors, seconds


def capture(command, timeout=None, **options):
    began = time.monotonic()
    process = start(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors="replace", **options)
    try:
        output, errors = process.communicate(timeout=timeout)
        code = process.returncode
    except subprocess.TimeoutExpired:
        _signal_group(process, signal.SIGKILL)
        output, errors = process.communicate()
        code = None
    stop(process)
    return Finished(code, output, errors, time.monotonic() - began)


def must(command, what, timeout=None, **options):
    """The output of a command that has to succeed."""
    done = capture(command, timeout, **options)
    if done.exit_code is None:
        raise Failure(f"{what} did not end within {timeout} s")
    if done.exit_code != 0:
        detail = (done.errors.strip() or done.output.strip() or "no message").splitlines()
        raise Failure(f"{what}: exit {done.exit_code}: " + " / ".join(detail[-5:]))
    return done.output


def show(command, what, **options):
    """Runs a command with its output passed through; it has to succeed."""
    process = start(command, **options)
    code = process.wait()
    stop(process)
    if code != 0:
        raise Failure(f"{what} failed (exit {code}): {' '.join(str(word) for word in command)}")


# --- Building ---------------------------------------------------------------------------------------------------------

def gcc_library_option() -> str:
    """The option that gives Clang's tools the C++ library of g++, as cmake/clang.cmake does."""
    archive = must(["g++", "-print-libgcc-file-name"], "asking g++ for its folder").strip()
    return f"--gcc-install-dir={os.path.dirname(os.path.normpath(archive))}"


def configure(preset, source=ROOT, options=()):
    folder = pathlib.Path(source, "build", preset)
    if preset == "release" and not (folder / "build.ninja").exists():
        say(f"beginning an optimized build in {os.path.relpath(folder, ROOT)}, which takes much longer than that of ci/demo")
    build_file = pathlib.Path(source, "CMakeLists.txt")
    if preset == "release" and build_file.exists() and "set(CMAKE_CXX_STANDARD 20)" in build_file.read_text():
        # A commit from before C++23, such as a release, was written for the distribution's compiler.
        options = ("-DCMAKE_CXX_COMPILER=/usr/bin/g++", "-DCMAKE_C_COMPILER=/usr/bin/gcc", *options)
    must(["cmake", "--preset", preset, "--log-level=WARNING", *options], f"configuring {preset}", cwd=source)


def target_rules(preset: str) -> dict[str, str]:
    """The targets of a configured build, each with the name of the ninja rule that makes it."""
    listing = must(["ninja", "-C", BUILD / preset, "-t", "targets", "all"], f"listing the targets of {preset}")
    return {name: rule for name, _, rule in (line.rpartition(": ") for line in listing.splitlines())}


def build(preset, *targets, source=ROOT, quiet=False, options=(), configured=False):
    """Configures, with further `options` of CMake, and builds, unless ORRERY_NO_BUILD is set; returns the folder of the programs."""
    if os.environ.get("ORRERY_NO_BUILD"):
        return pathlib.Path(source) / "build" / preset
    runner = (lambda c, w: must(c, w, cwd=source)) if quiet else (lambda c, w: show(c, w, cwd=source))
    if not configured:
        configure(preset, source, options)
    command = ["cmake", "--build", "--preset", preset, "-j", str(CPUS)]
    if targets:
        command += ["--target", *targets]
    runner(command, f"building {preset}")
    if os.environ.get("CI") == "true" and source == ROOT:
        refuse_warnings(BUILD / preset, targets or ["all"])
    return pathlib.Path(source) / "build" / preset


def refuse_warnings(folder, targets):
    """Fails if the compiler warned of any object of the targets, however long ago it was compiled: see cmake/compile.sh."""
    inputs = must(["ninja", "-C", folder, "-t", "inputs", *targets], "listing the objects").splitlines()
    notes = [note.read_text(errors="replace") for name in inputs if (note := folder / f"{name}.warnings").exists()]
    warnings = sorted({line for note in notes for line in note.splitlines() if "warning: " in line})
    if warnings:
        say("\n".join(warnings))
        raise Failure(f"with CI=true a compiler's warning is an error: {warnings[0]}")


def program(name, preset="release"):
    path = BUILD / preset / name
    if not path.exists():
        raise Failure(f"{path.relative_to(ROOT)} is not there: the build made no such program")
    return path


class Worktree:
    """A checkout of our repository beside ours, in which other commits and patches are built. Made when it is first needed."""

    def __init__(self, path):
        self.path = path

    def git(self, *words):
        return must(["git", "-C", self.path, *words], f"git {words[0]} in {self.path.relative_to(ROOT)}")

    def check_out(self, revision):
        """`revision` means the same here and there: a hash, a tag. What was changed there is gone."""
        if not (self.path / ".git").exists():
            self.path.parent.mkdir(parents=True, exist_ok=True)
            must(["git", "worktree", "prune"], "git worktree prune")
            must(["git", "worktree", "add", "-q", "--detach", self.path, revision], "git worktree add")
        self.git("checkout", "-q", "--force", "--detach", revision)

    def apply(self, patch):
        """What git has against it, or None."""
        done = capture(["git", "-C", self.path, "apply", patch], timeout=30)
        return None if done.exit_code == 0 else (done.errors.strip() or "git apply did not end").splitlines()[0]

    def clean(self):
        """Takes patches back."""
        self.git("reset", "-q", "--hard")

    def build_simulator(self, keep_as=None):
        """What stands there now, where the build leaves it or, whole, at `keep_as`."""
        made = build("release", "orrery-sim", source=self.path, quiet=True) / "orrery-sim"
        if keep_as is None:
            return made
        keep_as.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(made, keep_as.with_suffix(".new"))
        os.replace(keep_as.with_suffix(".new"), keep_as)
        return keep_as


# --- Simulation -------------------------------------------------------------------------------------------------------

def scenario_names(folder=ROOT / "workloads" / "scenarios"):
    """The ordinary scenarios: all but canaries, which must fail."""
    return sorted(path.stem for path in folder.glob("*.toml")
                  if not re.search(r"^lying_fsync\s*=\s*true", path.read_text(), re.MULTILINE))


# Stands for `orrery-sim decisions` where a script expects the name of a scenario.
DECISIONS = "decisions"


def simulation_arguments(scenario: str, seed: int,
                         scenarios_dir: pathlib.Path = ROOT / "workloads" / "scenarios") -> list[object]:
    """The words with which orrery-sim runs one seed, and ends with a report in JSON."""
    if scenario == DECISIONS:
        return [DECISIONS, "--json", "--seeds", seed]
    # Said explicitly: a compiler cache shared by several checkouts may hand out programs with another one's path inside.
    return ["run", "--json", "--scenario", scenario, "--scenarios-dir", scenarios_dir, "--seed", seed]


def seed_words(scenario: str, seed: int) -> str:
    """The words with which a person repeats that seed."""
    return f"{DECISIONS} --seeds {seed}" if scenario == DECISIONS else f"run --scenario {scenario} --seed {seed}"


def simulate(simulator, scenario, seed, timeout=300, scenarios_dir=ROOT / "workloads" / "scenarios", more=(),
             **options):
    """One seed. Returns (exit code, report): a run without a report, or out of time, has one made up of what is known.

    `more`: further words for the command."""
    command = [simulator, *simulation_arguments(scenario, seed, scenarios_dir), *more]
    done = capture(command, timeout, **options)
    report = None
    for line in reversed(done.output.splitlines()):
        if line.startswith("{"):
            try:
                report = json.loads(line)
                break
            except json.JSONDecodeError:
                continue
    if report is not None:
        return done.exit_code, report
    if done.exit_code is None:
        outcome = f"did not end within {timeout} s"
    else:
        outcome = "ended without a report"
    words = (done.errors.strip() or done.output.strip()).splitlines()[-12:]
    code = done.exit_code if done.exit_code in EXIT_CODES and done.exit_code != 0 else 14
    return code, {"scenario": scenario, "seed": seed, "outcome": outcome, "exit_code": code,
                  "words": "\n".join(words), "cpu_seconds": done.seconds, "probes": {}, "faults": {}}


def repro(scenario, seed, preset="release"):
    return f"build/{preset}/orrery-sim {seed_words(scenario, seed)}"


# --- Waiting and ports ------------------------------------------------------------------------------------------------

def wait_for(what, seconds, condition):
    """The first true result of condition(). Polls quickly at first, then three times a second: many conditions start a process."""
    deadline, pause = time.monotonic() + seconds, 0.02
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Failure(f"{what}: not within {seconds} s")
        time.sleep(pause)
        pause = min(0.3, 1.5 * pause)
    return result


# Above the programs' default ports, and below those of tests/releases and of outgoing connections.
TEST_PORTS = range(10_000, 26_000)
PORTS_PER_CLAIM = 32
_port_claims = []


def free_ports(count):
    """The first of `count` neighbouring ports of the loopback. No other call, in any process, gets them while this process lives.

    That a port is free is not enough: its owner may not have bound it yet, or may be restarting. A claim on a block of ports is an
    abstract socket, which has the ports' scope, needs no shared folder, and ends with the process."""
    firsts = list(range(TEST_PORTS.start, TEST_PORTS.stop - count, PORTS_PER_CLAIM))
    random.SystemRandom().shuffle(firsts)
    for first in firsts:
        with contextlib.ExitStack() as claims, contextlib.suppress(OSError):
            for block in range(first, first + count, PORTS_PER_CLAIM):
                claims.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0orrery-test-ports-{block}")
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            _port_claims.append(claims.pop_all())
            return first
    raise Failure("no free ports on the loopback")


def choose(things, name_of, only, kind):
    """Those whose names contain one of the words of `only`, comma-separated; all if there are none. Every word must hit."""
    wanted = [word for word in only.split(",") if word]
    unknown = [word for word in wanted if not any(word in name_of(thing) for thing in things)]
    if unknown:
        raise Failure(f"no {kind} is called {', '.join(unknown)}; there are: {', '.join(map(name_of, things)) or 'none'}")
    return [thing for thing in things if not wanted or any(word in name_of(thing) for word in wanted)]


def fresh_folder(path):
    path = pathlib.Path(path)
    if path.exists():
        shutil.rmtree(path)
    path.mkdir(parents=True)
    return path


# --- Tables and machines ----------------------------------------------------------------------------------------------

def table(header, rows):
    """Lines of a table; numbers (and what looks like them) stand right."""
    cells = [[str(cell) for cell in row] for row in [header, *rows]]
    widths = [max(len(row[i]) for row in cells) for i in range(len(header))]
    numeric = [all(re.fullmatch(r"-?[\d.,]+( ?[a-zµ%x]+)?|-", row[i]) for row in cells[1:]) for i in range(len(header))]
    lines = []
    for number, row in enumerate(cells):
        lines.append("  ".join(c.rjust(w) if n else c.ljust(w) for c, w, n in zip(row, widths, numeric)).rstrip())
        if number == 0:
            lines.append("  ".join("-" * w for w in widths))
    return "\n".join(lines)


def machine():
    """What figures depend on, without names of hosts or people."""
    model = "unknown"
    for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            model = line.split(":", 1)[1].strip()
            break
    kib = int(re.search(r"MemTotal:\s+(\d+)", pathlib.Path("/proc/meminfo").read_text()).group(1))
    filesystem = capture(["stat", "-f", "-c", "%T", str(ROOT)]).output.strip()
    return {"cpu": model, "cpus": CPUS, "memory_gib": round(kib / 2**20, 1), "kernel": os.uname().release,
            "filesystem": filesystem}


def commit():
    done = capture(["git", "rev-parse", "--short=12", "HEAD"])
    dirty = capture(["git", "status", "--porcelain", "--untracked-files=no"]).output.strip() != ""
    return (done.output.strip() or "unknown") + ("+changes" if dirty else "")


def write_result(name, content):
    """build/results/NAME/COMMIT.json; figures accumulate per commit."""
    folder = BUILD / "results" / name
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{commit()}.json"
    path.write_text(json.dumps({"commit": commit(), "machine": machine(), **content}, indent=1, sort_keys=True) + "\n")
    say(f"written: {path.relative_to(ROOT)}")
    return path
