"""What gdb does once `orrery-sim --break-at` has stopped. debugger.cc embeds it, and calls show_stop()."""

import gdb  # type: ignore[import-untyped]

# Frames that only stop the program or record the failure. Whoever called them has the evidence.
MESSENGERS = ("orrery_violation", "BreakAtEvent::", "ClusterOracle::Break", "SimCluster::Break", "ModuleWorkload::Call::Fail",
              "AssertionFailed", "Forbidden", "Laws::Broken")
SYSTEM_LIBRARIES = ("/libc.so", "/libstdc++.so", "/libgcc_s.so")
NO_VARIABLES = """This code was built without variables for the debugger. The preset `dev` has them, and gives the same run:
    cmake --preset dev && cmake --build --preset dev --target orrery-sim
Then repeat this command with build/dev/orrery-sim. Compile a module of your own with -g."""


def is_messenger(frame: gdb.Frame) -> bool:
    name = frame.name() or ""
    library = gdb.solib_name(frame.pc()) or ""
    place = frame.find_sal().symtab
    is_standard = name.startswith(("std::", "operator()")) or (place is not None and "/include/c++/" in place.filename)
    return is_standard or any(part in name for part in MESSENGERS) or any(part in library for part in SYSTEM_LIBRARIES)


def has_variables(frame: gdb.Frame) -> bool:
    try:
        block = frame.block()
    except RuntimeError:
        return False
    while block.function is None:
        block = block.superblock
    return any(symbol.is_argument or symbol.is_variable for symbol in block)


def show_stop() -> None:
    if gdb.selected_thread() is None:
        print("The run has ended without stopping.")
        return
    frame = newest = gdb.newest_frame()
    while is_messenger(frame) and frame.older() is not None:
        frame = frame.older()
    if "orrery_violation" in (newest.name() or ""):
        print("Stopped at the violation, in the check that found it.")
    elif int(gdb.parse_and_eval("$_siginfo.si_signo")) != 5:  # SIGTRAP is a stop at an event, which has said so.
        print("Stopped at the crash.")
    frame.select()
    gdb.execute("frame")
    print("`backtrace` shows the callers, and `fibers [ROLE]` what the suspended fibers wait for.")
    if not has_variables(frame):
        print(NO_VARIABLES)
