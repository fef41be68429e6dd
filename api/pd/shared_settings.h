#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"

/// The settings on which the stores of a cluster must agree (docs/operate/settings.md). Their values travel and are
/// stored as text in one spelling, so that equal values compare equal. Everything here is pure.
namespace orrery {

/// Who decides the value of a setting.
enum class SettingScope : uint8_t {
  kStore,        ///< Each process, for itself.
  kCluster,      ///< PD. Every store follows its value.
  kRequirement,  ///< PD, but each store must meet it with its own files and flags.
};
std::string_view ScopeName(SettingScope scope);

/// One setting of the cluster, or one requirement.
struct SharedSetting {
  /// How PD records it, and what it demands of a store.
  enum class Kind : uint8_t {
    kValue,       ///< A setting of the cluster.
    kPdValue,     ///< A setting of the cluster in PD's configuration. A store has a value only if it states one.
    kProtection,  ///< A requirement with one protecting value, which every store must have if the cluster has it.
    kTiming,      ///< A requirement that a new store must equal. Running stores compare it among themselves.
  };
  enum class Type : uint8_t { kNumber, kFlag, kTlsMode, kMemberCount, kLabels, kTexts };

  std::string_view name;  ///< As `ctl config` has it.
  Kind kind;
  Type type;
  std::string_view remedy = {};  ///< For a requirement: what a store needs, to follow "give it ".
  uint64_t low = 0;              ///< The range of a kNumber.
  uint64_t high = UINT64_MAX;

  SettingScope scope() const {
    return kind == Kind::kValue || kind == Kind::kPdValue ? SettingScope::kCluster : SettingScope::kRequirement;
  }
  /// Returns true if this is a protection, and `text` is its protecting value.
  bool Protects(std::string_view text) const {
    return kind == Kind::kProtection && (text == "true" || text == "require");
  }
};

/// Returns all of them. They have static lifetime.
std::span<const SharedSetting> SharedSettings();
/// Returns null if no shared setting has this name.
const SharedSetting* FindSharedSetting(std::string_view name);
/// Returns the name under which `ctl config` knows a key of the cluster file: that is the key without "placement.".
std::string_view SettingNameOf(std::string_view key);

/// Returns the one spelling of a value that an operator has typed. kInvalidArgument says what is allowed.
Result<std::string> NormalizeSetting(const SharedSetting& setting, std::string_view text);
/// Joins the entries with commas, and quotes those that need it.
std::string SettingListText(const std::vector<std::string>& entries);
/// Reverses SettingListText. It also accepts the brackets of a TOML array.
std::vector<std::string> ReadSettingList(std::string_view text);

/// The value of `pd_members` that follows the replica count.
inline constexpr std::string_view kAutoMembers = "auto";
/// Returns `replicas` rounded up to an odd number from 3 to 9.
uint32_t PdMembersFor(uint32_t replicas);

/// The value of a shared setting, as a store or the cluster has it.
struct SettingValue {
  std::string text;
  /// Of a store: its flags or its file state the value. Of the cluster: `ctl config set` has set it.
  bool is_explicit = false;

  friend bool operator==(const SettingValue&, const SettingValue&) = default;
};
/// Values by name. A store leaves out what does not concern it, such as the protection of a port that it lacks. The
/// cluster leaves out what it has not decided.
using SettingMap = std::map<std::string, SettingValue, std::less<>>;

/// Returns null if `values` lacks the setting.
const SettingValue* FindValue(const SettingMap& values, std::string_view name);

/// Copies `values` into a repeated field of clusterpb::Setting.
template <class Messages>
void ToMessages(const SettingMap& values, Messages& messages) {
  for (const auto& [name, value] : values) {
    auto& message = *messages.Add();
    message.set_name(name);
    message.set_value(value.text);
    message.set_is_explicit(value.is_explicit);
  }
}

/// Reads a repeated field of clusterpb::Setting. Names that this release does not know and wrong values are left out.
template <class Messages>
SettingMap SettingMapOf(const Messages& messages) {
  SettingMap values;
  for (const auto& message : messages) {
    const SharedSetting* const setting = FindSharedSetting(message.name());
    if (setting == nullptr) continue;
    const Result<std::string> text = NormalizeSetting(*setting, message.value());
    if (text.ok()) values[message.name()] = {.text = *text, .is_explicit = message.is_explicit()};
  }
  return values;
}

}  // namespace orrery
