// Settings of jemalloc, which `orrery` links where it is installed. glibc's allocator took a third of the CPU time of
// pipelined Redis commands.

/// A thread gives unused pages back within two seconds, also in an idle store. Few arenas keep the helper threads from
/// holding many such pages each. Large buffers are kept like any other, or each would be faulted in again.
extern "C" const char* const malloc_conf =
    "background_thread:true,max_background_threads:1,narenas:2,"
    "dirty_decay_ms:2000,muzzy_decay_ms:0,oversize_threshold:0";
