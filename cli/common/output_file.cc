#include "cli/common/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "api/kv_api.h"
#include "cli/common/output.h"
#include "cli/common/session.h"
#include "client/inspect.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/real/file_descriptor.h"
#include "runtime/runtime.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

Status Unwritable(const std::string& path) {
  const int error = errno;
  return {StatusCode::kIoError, "cannot write " + path + ": " + std::generic_category().message(error)};
}

}  // namespace

DataSource SourceOf(Session& session) {
  if (!session.cluster.master_keys.empty()) return DataSource::kEncrypted;
  // Every user may ask this, so no refusal ends up in the audit log.
  const Deadline soon = Deadline::After(session.runtime.clock.Now(), seconds(1));
  for (const auto& [store, identity] :
       IdentifyStores(session.runtime, session.rpc, session.kv.router().stores(), soon)) {
    if (identity.ok() && identity->has_master_keys) return DataSource::kEncrypted;
  }
  return DataSource::kPlain;
}

Status WriteOutputFile(const std::string& path, std::string_view content, DataSource source) {
  // lint: allow(output_file) this is that function.
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  struct stat found = {};
  if (!file.valid() || ::fstat(file.get(), &found) != 0) return Unwritable(path);
  const bool is_regular = S_ISREG(found.st_mode);
  while (!content.empty()) {
    const ssize_t written = ::write(file.get(), content.data(), content.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return Unwritable(path);
    content.remove_prefix(static_cast<size_t>(written));
  }
  // A network file system reports a full disk only now.
  if (is_regular && ::fdatasync(file.get()) != 0 && errno != EINVAL) return Unwritable(path);
  if (source == DataSource::kEncrypted) WarnOfPlainCopy(path);
  return Status::Ok();
}

void WarnOfPlainCopy(const std::string& place) {
  Print(stderr, "orrery: warning: the source is encrypted, but {} is not: it holds the data in plain text\n",
        EscapeLine(place));
}

}  // namespace orrery::cli
