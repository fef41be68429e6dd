#pragma once

#include <memory>
#include <string>

#include "client/backup/object_store.h"

namespace orrery::backup {

/// Owns a store and refuses Put and Remove with kInvalidArgument.
class ReadOnlyStore final : public ObjectStore {
 public:
  explicit ReadOnlyStore(std::unique_ptr<ObjectStore> store) : store_(std::move(store)) {}

  Status Put(std::string_view name, ByteView) override { return Refuse(name); }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override { return store_->Get(name, bytes_max); }
  Result<std::vector<ObjectInfo>> List(std::string_view folder) override { return store_->List(folder); }
  Status Remove(std::string_view name) override { return Refuse(name); }
  std::string Describe() const override { return store_->Describe(); }

 private:
  Status Refuse(std::string_view name) const {
    return Status(StatusCode::kInvalidArgument,
                  "cannot change " + Printable(name) + ": " + Describe() + " is open for reading only");
  }

  std::unique_ptr<ObjectStore> store_;
};

}  // namespace orrery::backup
