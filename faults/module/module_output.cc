#include "faults/module/module_output.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>

namespace orrery::faults {
namespace {

void PointStandardOutputAt(int descriptor) {
  std::cout.flush();
  (void)std::fflush(stdout);
  dup2(descriptor, STDOUT_FILENO);
}

}  // namespace

int DivertStandardOutput() {
  const int former = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (former >= 0) PointStandardOutputAt(STDERR_FILENO);
  return former;
}

void RestoreStandardOutput(int former) {
  if (former < 0) return;
  PointStandardOutputAt(former);
  close(former);
}

}  // namespace orrery::faults
