#include "runtime/real/private_file.h"

#include <fcntl.h>

#include "runtime/real/file_descriptor.h"

namespace orrery {

void CreatePrivateFile(const std::string& path) {
  const FileDescriptor created(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
}

}  // namespace orrery
