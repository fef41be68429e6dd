#pragma once

#include <string>

#include "runtime/base/status.h"

namespace orrery {

/// Samples the process with gperftools, which is loaded at the first use. Call it from one thread.
class CpuProfiler {
 public:
  CpuProfiler() = default;
  ~CpuProfiler();
  CpuProfiler(const CpuProfiler&) = delete;
  CpuProfiler& operator=(const CpuProfiler&) = delete;

  /// Makes gperftools follow frame pointers: its other unwinders do not fit on a fiber's stack. Changes the
  /// environment, so call it before any thread is started.
  static void Prepare();

  /// As Process::BeginCpuProfile and Process::EndCpuProfile.
  Status Begin();
  std::string End();

 private:
  void (*stop_)() = nullptr;
  int file_ = -1;  ///< In memory, while a profile is being taken.
};

}  // namespace orrery
