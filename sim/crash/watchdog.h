#pragma once

namespace orrery::sim {

/// For main(), after InstallCrashReports(): from now on, code of a node or a module that keeps the only thread ends the
/// process with a crash report. It *blocks* if it has slept in the kernel for two seconds. It *hangs* if it has
/// computed without a break for 30 CPU seconds in a module's step, for 100 in a node, or for most of the process's CPU
/// limit. A machine that is busy or paused causes neither, and nor does a debugger. Takes over SIGALRM and SIGXCPU.
void StartWatchdog();

}  // namespace orrery::sim
