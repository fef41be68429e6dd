#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

namespace orrery::backup {

/// One entry in the listing of an ObjectStore.
struct ObjectInfo {
  std::string name;
  uint64_t size_bytes = 0;
};

/// Where backups are kept: a directory or an S3 bucket. A name is one or more segments of letters, digits, '.', '_'
/// and '-', separated by '/'; any other name is kInvalidArgument.
///
/// Every call blocks and never suspends, so node code calls it inside an Offload job. Several threads may call at once.
/// Errors name the object and the cause. Transient failures have been retried when a call returns.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  /// Creates or replaces an object atomically: readers see all of it or none. Durable on return.
  virtual Status Put(std::string_view name, ByteView content) = 0;
  /// kNotFound if there is no such object, kTooLarge if it has more than `bytes_max`.
  virtual Result<Bytes> Get(std::string_view name, size_t bytes_max) = 0;
  /// The objects directly in `folder` ("" is the top), with their full names, sorted. Empty if there is no such folder.
  virtual Result<std::vector<ObjectInfo>> List(std::string_view folder) = 0;
  /// Removes an object. Succeeds if there is no such object.
  virtual Status Remove(std::string_view name) = 0;
  /// The location, for messages. Holds no credentials.
  virtual std::string Describe() const = 0;
  /// Whether objects are encrypted and authenticated.
  virtual bool is_encrypted() const { return false; }
};

}  // namespace orrery::backup
