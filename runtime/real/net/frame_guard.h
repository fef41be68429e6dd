#pragma once

namespace orrery {

/// Wraps the present handler of SIGPROF, which follows frame pointers, so that it gets only chains that can be read. In
/// a library without frame pointers the register may point anywhere, and gperftools 2.10 takes a guard page for
/// readable. Such a sample keeps its instruction and loses its callers. Idempotent; call it from one thread.
void GuardProfilerFrames();

}  // namespace orrery
