#pragma once

#include <map>

#include "client/backup/object_store.h"
#include "runtime/base/error_site.h"
#include "runtime/base/random.h"

namespace orrery {

/// An in-memory object store whose writes sometimes fail, with or without taking effect. Use it from one thread.
class MemoryObjectStore final : public backup::ObjectStore {
 public:
  /// From now on each Put fails with `probability`, as kUnavailable.
  void FailPuts(double probability, Random random) {
    probability_ = probability;
    random_ = random;
  }
  /// While this is set, any call may fail at an error site. Checks that read the objects themselves clear it.
  void set_has_error_sites(bool has) { has_error_sites_ = has; }
  /// Whether `status` goes back to a failure that such a store has made up.
  static bool IsInjected(const Status& status) { return status.message().find(kFailed) != std::string_view::npos; }
  std::map<std::string, Bytes, std::less<>>& objects() { return objects_; }

  Status Put(std::string_view name, ByteView content) override {
    ORRERY_RETURN_IF_ERROR(Draw(kWriteErrors, name));
    const bool fails = random_.Chance(probability_);
    if (!fails || random_.Chance(0.5)) objects_[std::string(name)] = content;
    return fails ? Status(StatusCode::kUnavailable, kFailed) : Draw(kOutcomeErrors, name);
  }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    ORRERY_RETURN_IF_ERROR(Draw(kReadErrors, name));
    const auto found = objects_.find(name);
    if (found == objects_.end()) return Status(StatusCode::kNotFound, std::string(name));
    if (found->second.size() > bytes_max) return Status(StatusCode::kTooLarge, std::string(name));
    return found->second;
  }
  Result<std::vector<backup::ObjectInfo>> List(std::string_view folder) override {
    ORRERY_RETURN_IF_ERROR(Draw(kReadErrors, folder));
    std::vector<backup::ObjectInfo> found;
    const std::string prefix = folder.empty() ? "" : std::string(folder) + "/";
    for (const auto& [name, content] : objects_) {
      if (!name.starts_with(prefix) || name.find('/', prefix.size()) != std::string::npos) continue;
      found.push_back({.name = name, .size_bytes = content.size()});
    }
    return found;
  }
  Status Remove(std::string_view name) override {
    ORRERY_RETURN_IF_ERROR(Draw(kWriteErrors, name));
    objects_.erase(std::string(name));
    return Draw(kOutcomeErrors, name);
  }
  std::string Describe() const override { return "memory"; }

 private:
  static constexpr const char* kFailed = "the object store failed";
  static constexpr ErrorSite kReadErrors{"error.backup.read", {StatusCode::kUnavailable, StatusCode::kIoError}};
  static constexpr ErrorSite kWriteErrors{
      "error.backup.write",
      {StatusCode::kUnavailable, StatusCode::kIoError, StatusCode::kNoSpace, StatusCode::kUnknownOutcome}};
  static constexpr ErrorSite kOutcomeErrors{"error.backup.outcome", {StatusCode::kUnknownOutcome}};

  /// Each top folder holds another kind of object.
  Status Draw(const ErrorSite& site, std::string_view name) const {
    return has_error_sites_ ? site.Draw(Hash64(name.substr(0, name.find('/')))).Wrap(kFailed) : Status::Ok();
  }

  std::map<std::string, Bytes, std::less<>> objects_;
  bool has_error_sites_ = false;
  double probability_ = 0;
  Random random_{0};
};

}  // namespace orrery
