#pragma once

#include <map>

#include "client/backup/object_store.h"
#include "runtime/base/random.h"

namespace orrery {

/// An object store in memory whose writes fail now and then, with or without their effect. For one thread.
class MemoryObjectStore final : public backup::ObjectStore {
 public:
  /// From now on each Put fails with `probability`, as kUnavailable.
  void FailPuts(double probability, Random random) {
    probability_ = probability;
    random_ = random;
  }
  std::map<std::string, Bytes, std::less<>>& objects() { return objects_; }

  Status Put(std::string_view name, ByteView content) override {
    const bool fails = random_.Chance(probability_);
    if (!fails || random_.Chance(0.5)) objects_[std::string(name)] = content;
    return fails ? Status(StatusCode::kUnavailable, "the object store failed") : Status::Ok();
  }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    const auto found = objects_.find(name);
    if (found == objects_.end()) return Status(StatusCode::kNotFound, std::string(name));
    if (found->second.size() > bytes_max) return Status(StatusCode::kTooLarge, std::string(name));
    return found->second;
  }
  Result<std::vector<backup::ObjectInfo>> List(std::string_view folder) override {
    std::vector<backup::ObjectInfo> found;
    const std::string prefix = folder.empty() ? "" : std::string(folder) + "/";
    for (const auto& [name, content] : objects_) {
      if (!name.starts_with(prefix) || name.find('/', prefix.size()) != std::string::npos) continue;
      found.push_back({.name = name, .size_bytes = content.size()});
    }
    return found;
  }
  Status Remove(std::string_view name) override {
    objects_.erase(std::string(name));
    return Status::Ok();
  }
  std::string Describe() const override { return "memory"; }

 private:
  std::map<std::string, Bytes, std::less<>> objects_;
  double probability_ = 0;
  Random random_{0};
};

}  // namespace orrery
