#include "server/health/setting_differences.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "api/pd/shared_settings.h"
#include "runtime/base/escape.h"

namespace orrery {
namespace {

/// What one store has reported.
struct ReportedSettings {
  uint64_t store;
  SettingMap own;
  SettingMap cluster;
};
/// The stores that have each value.
using StoresByValue = std::map<std::string, std::vector<uint64_t>>;

std::string QuotedIfEmpty(const std::string& text) {
  return text.empty() ? "\"\"" : EscapeLine(text);
}

std::string DescribeValues(const StoresByValue& values) {
  std::vector<std::string> parts;
  parts.reserve(values.size());
  for (const auto& [text, stores] : values) {
    parts.push_back(
        fmt::format("{} on store{} {}", QuotedIfEmpty(text), stores.size() == 1 ? "" : "s", fmt::join(stores, ", ")));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

/// The cluster's value applies, so only a flag that states another one is worth a word.
std::optional<Problem> CheckFollowers(const SharedSetting& setting, const SettingValue& decided,
                                      const std::vector<ReportedSettings>& stores) {
  StoresByValue stated;
  for (const ReportedSettings& each : stores) {
    const SettingValue* const own = FindValue(each.own, setting.name);
    if (own != nullptr && own->is_explicit && own->text != decided.text) stated[own->text].push_back(each.store);
  }
  if (stated.empty()) return std::nullopt;
  return Problem{
      decided.is_explicit ? Severity::kNotice : Severity::kWarning, kSettingDiffers,
      fmt::format("the cluster's {} is {}, and overrides {}", setting.name, QuotedIfEmpty(decided.text),
                  DescribeValues(stated)),
      fmt::format("correct the flags or files of these stores, or run `ctl config set {}=VALUE`", setting.name)};
}

/// `allow_plain = true`, and the modes of TLS that exist only as steps.
bool AnnouncesConversion(const SharedSetting& setting, const SettingValue& own) {
  if (setting.type == SharedSetting::Type::kTlsMode) return own.text == "accept" || own.text == "dial";
  return setting.name == "encryption" && own.is_explicit;
}

std::optional<Problem> CheckAgreement(const SharedSetting& setting, const SettingValue* decided,
                                      const std::vector<ReportedSettings>& stores) {
  StoresByValue values;
  bool is_intended = decided != nullptr && decided->is_explicit && !setting.Protects(decided->text);
  for (const ReportedSettings& each : stores) {
    const SettingValue* const own = FindValue(each.own, setting.name);
    if (own == nullptr) continue;
    values[own->text].push_back(each.store);
    is_intended |= AnnouncesConversion(setting, *own);
  }
  if (values.size() < 2) return std::nullopt;
  return Problem{is_intended ? Severity::kNotice : Severity::kWarning, kSettingDiffers,
                 fmt::format("the stores differ in {}: {}", setting.name, DescribeValues(values)),
                 setting.scope() == SettingScope::kRequirement
                     ? "give all stores the same value; the cluster then requires it of new ones"
                     : fmt::format("give all stores the same value, or finalize the cluster and run `ctl config set "
                                   "{}=VALUE`; until then each uses its own",
                                   setting.name)};
}

}  // namespace

std::vector<Problem> DiagnoseSettings(const ClusterFindings& findings) {
  std::vector<ReportedSettings> stores;
  const ReportedSettings* informed = nullptr;
  stores.reserve(findings.stores.size());
  for (const StoreFindings& store : findings.stores) {
    if (!store.process || !findings.has_pd) continue;
    stores.push_back({.store = store.overview.store.value(),
                      .own = SettingMapOf(store.process->own_settings()),
                      .cluster = SettingMapOf(store.process->cluster_settings())});
    if (informed == nullptr || informed->cluster.size() < stores.back().cluster.size()) informed = &stores.back();
  }
  std::vector<Problem> problems;
  if (informed == nullptr) return problems;
  for (const SharedSetting& setting : SharedSettings()) {
    const SettingValue* const decided = FindValue(informed->cluster, setting.name);
    std::optional<Problem> problem;
    if (setting.scope() == SettingScope::kCluster && decided != nullptr) {
      problem = CheckFollowers(setting, *decided, stores);
    } else if (setting.kind != SharedSetting::Kind::kPdValue) {
      problem = CheckAgreement(setting, decided, stores);
    }
    if (problem) problems.push_back(*std::move(problem));
  }
  return problems;
}

}  // namespace orrery
