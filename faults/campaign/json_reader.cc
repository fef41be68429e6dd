#include "faults/campaign/json_reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "faults/campaign/seed_result.h"

namespace orrery::faults {

const nlohmann::json* JsonReader::Find(const std::string& key, bool (nlohmann::json::*is_wanted)() const noexcept,
                                       std::string_view wanted) {
  const auto found = object_->find(key);
  if (found != object_->end() && ((*found).*is_wanted)()) return &*found;
  Complain(key, found == object_->end() ? std::string("is missing") : fmt::format("must be {}", wanted));
  return nullptr;
}

void JsonReader::Complain(const std::string& key, std::string_view what) {
  if (error_->ok()) *error_ = Status(StatusCode::kCorruption, fmt::format("{}{}: {}", place_, key, what));
}

std::string JsonReader::Text(const std::string& key) {
  const nlohmann::json* value = Find(key, &nlohmann::json::is_string, "a string");
  return value == nullptr ? std::string() : value->get<std::string>();
}

std::string JsonReader::FileName(const std::string& key) {
  std::string name = Text(key);
  const bool has_folder = name.find_first_of(std::string_view("/\0", 2)) != std::string::npos;
  if (name.empty() || has_folder) Complain(key, "must be a file's name without a folder");
  return name;
}

size_t JsonReader::Choice(const std::string& key, const std::vector<std::string_view>& names) {
  const auto found = std::find(names.begin(), names.end(), Text(key));
  if (found != names.end()) return static_cast<size_t>(found - names.begin());
  Complain(key, fmt::format("must be one of {}", fmt::join(names, ", ")));
  return 0;
}

uint64_t JsonReader::Count(const std::string& key) {
  const nlohmann::json* value = Find(key, &nlohmann::json::is_number_unsigned, "a whole number, 0 or above");
  return value == nullptr ? 0 : value->get<uint64_t>();
}

double JsonReader::Number(const std::string& key) {
  const nlohmann::json* value = Find(key, &nlohmann::json::is_number, "a number");
  return value == nullptr ? 0 : value->get<double>();
}

bool JsonReader::Flag(const std::string& key) {
  const nlohmann::json* value = Find(key, &nlohmann::json::is_boolean, "true or false");
  return value != nullptr && value->get<bool>();
}

int JsonReader::ExitCode(const std::string& key) {
  const auto code = static_cast<int>(std::min<uint64_t>(Count(key), 255));
  if (!IsExitCodeOfRun(code)) Complain(key, "must be 0, or from 10 to 16");
  return code;
}

BuildId JsonReader::Build(const std::string& key) {
  JsonReader build = Object(key);
  return {.commit = build.Text("commit"),
          .patch = build.Text("patch"),
          .rocksdb = build.Text("rocksdb"),
          .modules = build.Text("modules")};
}

std::vector<std::string> JsonReader::Texts(const std::string& key) {
  std::vector<std::string> texts;
  const nlohmann::json* array = Find(key, &nlohmann::json::is_array, "an array of strings");
  if (array == nullptr) return texts;
  for (const nlohmann::json& element : *array) {
    if (element.is_string()) texts.push_back(element.get<std::string>());
  }
  if (texts.size() != array->size()) Complain(key, "must be an array of strings");
  return texts;
}

std::map<std::string, uint64_t> JsonReader::CountsByName(const std::string& key) {
  std::map<std::string, uint64_t> counts;
  JsonReader object = Object(key);
  for (const auto& item : object.json().items()) counts[item.key()] = object.Count(item.key());
  return counts;
}

std::map<std::string, std::string> JsonReader::TextsByName(const std::string& key) {
  std::map<std::string, std::string> texts;
  JsonReader object = Object(key);
  for (const auto& item : object.json().items()) texts[item.key()] = object.Text(item.key());
  return texts;
}

JsonReader JsonReader::Object(const std::string& key) {
  static const nlohmann::json kEmpty = nlohmann::json::object();
  const nlohmann::json* value = Find(key, &nlohmann::json::is_object, "an object");
  return {value == nullptr ? kEmpty : *value, place_ + key + ".", *error_};
}

std::vector<JsonReader> JsonReader::Objects(const std::string& key) {
  std::vector<JsonReader> objects;
  const nlohmann::json* array = Find(key, &nlohmann::json::is_array, "an array of objects");
  if (array == nullptr) return objects;
  for (const nlohmann::json& element : *array) {
    if (element.is_object())
      objects.emplace_back(element, fmt::format("{}{}[{}].", place_, key, objects.size()), *error_);
  }
  if (objects.size() != array->size()) Complain(key, "must be an array of objects");
  return objects;
}

Result<nlohmann::json> ParseVersionedObject(std::string_view text, const std::string& file, int version) {
  nlohmann::json root = nlohmann::json::parse(text, nullptr, false);
  if (!root.is_object()) return Status(StatusCode::kCorruption, file + ": is truncated or not a JSON object");
  Status error;
  const uint64_t found = JsonReader(root, file + ": ", error).Count("version");
  if (!error.ok()) return error;
  if (found == static_cast<uint64_t>(version)) return root;
  return Status(StatusCode::kVersionMismatch,
                fmt::format("{}: has version {}, and this program reads version {}", file, found, version));
}

nlohmann::json BuildJson(const BuildId& build) {
  return {{"commit", build.commit}, {"patch", build.patch}, {"rocksdb", build.rocksdb}, {"modules", build.modules}};
}

std::string JsonFileText(const nlohmann::json& object) {
  return object.dump(1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace orrery::faults
