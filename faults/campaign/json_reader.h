#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "faults/capsule/capsule.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// Reads a JSON object key by key. Every key that is asked for must be there; others are ignored. The first error is
/// remembered, and an empty value is returned in its place.
class JsonReader {
 public:
  /// `object` and `error` outlive the reader. `error` becomes kCorruption, with a message that begins with `place`.
  JsonReader(const nlohmann::json& object, std::string place, Status& error)
      : object_(&object), place_(std::move(place)), error_(&error) {}

  std::string Text(const std::string& key);
  /// A text that is the name of a file, without a folder.
  std::string FileName(const std::string& key);
  /// A text that is one of `names`. Returns its position.
  size_t Choice(const std::string& key, const std::vector<std::string_view>& names);
  uint64_t Count(const std::string& key);
  double Number(const std::string& key);
  bool Flag(const std::string& key);
  /// A code with which a run or a campaign can end.
  int ExitCode(const std::string& key);
  BuildId Build(const std::string& key);

  std::vector<std::string> Texts(const std::string& key);
  std::map<std::string, uint64_t> CountsByName(const std::string& key);
  std::map<std::string, std::string> TextsByName(const std::string& key);
  JsonReader Object(const std::string& key);
  std::vector<JsonReader> Objects(const std::string& key);

  /// Records "PLACE KEY: what", unless there is an error already.
  void Complain(const std::string& key, std::string_view what);
  const nlohmann::json& json() const { return *object_; }

 private:
  /// Null, with a complaint, if the key is missing or `is_wanted` does not hold for its value.
  const nlohmann::json* Find(const std::string& key, bool (nlohmann::json::*is_wanted)() const noexcept,
                             std::string_view wanted);

  const nlohmann::json* object_;
  std::string place_;
  Status* error_;
};

/// The object in a file, whose key "version" is `version`. kCorruption or kVersionMismatch, naming `file`.
Result<nlohmann::json> ParseVersionedObject(std::string_view text, const std::string& file, int version);

/// What JsonReader::Build() reads.
nlohmann::json BuildJson(const BuildId& build);
/// The content of a file: indented, with invalid UTF-8 replaced.
std::string JsonFileText(const nlohmann::json& object);

}  // namespace orrery::faults
