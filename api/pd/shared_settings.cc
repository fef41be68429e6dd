#include "api/pd/shared_settings.h"

#include <algorithm>
#include <optional>

#include "api/pd/labels.h"
#include "runtime/base/assert.h"
#include "runtime/base/bytes.h"
#include "runtime/base/user_text.h"

namespace orrery {
namespace {

using SettingKind = SharedSetting::Kind;
using SettingType = SharedSetting::Type;

constexpr uint64_t kMonthMs = uint64_t{30} * 24 * 3600 * 1000;
constexpr uint32_t kPdMembersMax = 9;
/// Every store fetches all values every few seconds.
constexpr size_t kSettingBytesMax = size_t{64} << 10;

constexpr SharedSetting kSharedSettings[] = {
    {"replicas", SettingKind::kPdValue, SettingType::kNumber, "", 1, 9},
    {"silent_after_ms", SettingKind::kPdValue, SettingType::kNumber},
    {"down_after_ms", SettingKind::kPdValue, SettingType::kNumber},
    {"versions_kept_ms", SettingKind::kValue, SettingType::kNumber, "", 1000, kMonthMs},
    {"split_bytes", SettingKind::kValue, SettingType::kNumber, "", uint64_t{64} << 10, uint64_t{16} << 30},
    {"pd_members", SettingKind::kValue, SettingType::kMemberCount},
    {"leader_zones", SettingKind::kValue, SettingType::kLabels},
    {"redis.redeliver_prefixes", SettingKind::kValue, SettingType::kTexts},
    {"redis.simple_layout", SettingKind::kValue, SettingType::kFlag},
    {"redis.spread_slots", SettingKind::kValue, SettingType::kFlag},
    {"redis.standalone", SettingKind::kValue, SettingType::kFlag},
    {"auth.required", SettingKind::kProtection, SettingType::kFlag, "auth.required = true"},
    {"cluster_tls.mode", SettingKind::kProtection, SettingType::kTlsMode,
     "--certificates, or [cluster_tls] in the mode \"require\""},
    {"encryption", SettingKind::kProtection, SettingType::kFlag,
     "a master key (--key-file, or [encryption]) and an empty data directory"},
    {"redis.password", SettingKind::kProtection, SettingType::kFlag, "redis.password_file"},
    {"tls", SettingKind::kProtection, SettingType::kFlag, "--certificates, or [tls]"},
    {"tls.client_certificates", SettingKind::kProtection, SettingType::kFlag, "tls.ca or tls.directory"},
    {"tls.status", SettingKind::kProtection, SettingType::kFlag, "tls.status = true"},
    {"raft.election_ticks", SettingKind::kTiming, SettingType::kNumber, "the cluster's value"},
    {"raft.tick_ms", SettingKind::kTiming, SettingType::kNumber, "the cluster's value"},
};

std::string Unquoted(const std::string& entry) {
  const char quote = entry.front();
  if (entry.size() < 2 || (quote != '"' && quote != '\'') || entry.back() != quote) return entry;
  std::string text;
  for (size_t i = 1; i + 1 < entry.size(); ++i) {
    if (quote == '"' && entry[i] == '\\' && i + 2 < entry.size()) ++i;
    text += entry[i];
  }
  return text;
}

/// Returns nullopt for a wrong value, and then sets `allowed`.
std::optional<std::string> Spelling(const SharedSetting& setting, std::string_view text, std::string& allowed) {
  const std::optional<uint64_t> number = ReadWholeNumber(text);
  switch (setting.type) {
    case SettingType::kNumber:
      if (number && *number >= setting.low && *number <= setting.high) return std::to_string(*number);
      allowed = "a whole number from " + std::to_string(setting.low) + " to " + std::to_string(setting.high);
      return std::nullopt;
    case SettingType::kFlag:
      if (text == "true" || text == "false") return std::string(text);
      allowed = "true or false";
      return std::nullopt;
    case SettingType::kTlsMode:
      if (text == "off" || text == "accept" || text == "dial" || text == "require") return std::string(text);
      allowed = "off, accept, dial or require";
      return std::nullopt;
    case SettingType::kMemberCount:
      if (text == kAutoMembers) return std::string(text);
      if (number && *number <= kPdMembersMax && (*number == 0 || *number % 2 == 1)) return std::to_string(*number);
      allowed = "0, 1, 3, 5, 7, 9 or auto";
      return std::nullopt;
    case SettingType::kLabels:
    case SettingType::kTexts: break;
  }
  const std::vector<std::string> entries = ReadSettingList(text);
  const auto is_allowed = [&](const std::string& entry) {
    return setting.type == SettingType::kTexts || IsLabelText(entry);
  };
  if (text.size() <= kSettingBytesMax && std::ranges::all_of(entries, is_allowed)) return SettingListText(entries);
  allowed = setting.type == SettingType::kTexts ? "a list of at most 64 KiB" : "zone names separated by commas";
  return std::nullopt;
}

}  // namespace

std::string_view ScopeName(SettingScope scope) {
  switch (scope) {
    case SettingScope::kStore: return "store";
    case SettingScope::kCluster: return "cluster";
    case SettingScope::kRequirement: return "requirement";
  }
  ORRERY_UNREACHABLE("a setting has no scope");
}

std::span<const SharedSetting> SharedSettings() {
  return kSharedSettings;
}

const SharedSetting* FindSharedSetting(std::string_view name) {
  const SharedSetting* const found = std::ranges::find(kSharedSettings, name, &SharedSetting::name);
  return found == std::end(kSharedSettings) ? nullptr : found;
}

std::string_view SettingNameOf(std::string_view key) {
  constexpr std::string_view kPlacement = "placement.";
  return key.starts_with(kPlacement) ? key.substr(kPlacement.size()) : key;
}

Result<std::string> NormalizeSetting(const SharedSetting& setting, std::string_view text) {
  std::string allowed;
  std::optional<std::string> spelling = Spelling(setting, Trimmed(text), allowed);
  if (spelling) return *std::move(spelling);
  constexpr size_t kQuotedBytesMax = 100;
  return Status(
      StatusCode::kInvalidArgument,
      std::string(setting.name) + " is \"" + Printable(text.substr(0, kQuotedBytesMax)) + "\", must be " + allowed);
}

std::string SettingListText(const std::vector<std::string>& entries) {
  std::string text;
  for (const std::string& entry : entries) {
    if (!text.empty()) text += ',';
    if (!entry.empty() && entry.find_first_of(",\"'[] \t\r\n") == std::string::npos) {
      text += entry;
      continue;
    }
    text += '"';
    for (const char c : entry) {
      if (c == '"' || c == '\\') text += '\\';
      text += c;
    }
    text += '"';
  }
  return text;
}

std::vector<std::string> ReadSettingList(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  std::vector<std::string> entries = ReadList(text);
  for (std::string& entry : entries) entry = Unquoted(entry);
  return entries;
}

uint32_t PdMembersFor(uint32_t replicas) {
  return std::clamp<uint32_t>(replicas | 1U, 3, kPdMembersMax);
}

const SettingValue* FindValue(const SettingMap& values, std::string_view name) {
  const auto found = values.find(name);
  return found == values.end() ? nullptr : &found->second;
}

}  // namespace orrery
