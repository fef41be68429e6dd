#include "pd/settings_agreement.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "pd/settings.h"

namespace orrery {
namespace {

using SharedKind = SharedSetting::Kind;
/// The settings of each process that counts; null if those of its present data directory are not known.
using Census = std::map<StoreId, const SettingMap*>;

const SettingMap* RecordedSettings(const PdState& state, StoreLife life) {
  const auto record = state.processes().find(life.store);
  return record != state.processes().end() && record->second.life == life ? &record->second.settings : nullptr;
}

std::map<StoreId, StoreLife> CountedLives(const PdState& state, const std::vector<RegionMember>& members) {
  std::map<StoreId, StoreLife> lives;
  for (const RegionMember& member : members) lives[member.life.store] = member.life;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) lives[id] = store.life;
  }
  return lives;
}

/// `newer` take the place of what is recorded, and must outlive the result.
Census TakeCensus(const PdState& state, const std::vector<RegionMember>& members,
                  std::span<const ProcessRecord> newer = {}) {
  Census census;
  for (const auto& [id, life] : CountedLives(state, members)) {
    const auto update = std::ranges::find(newer, life, &ProcessRecord::life);
    census[id] = update == newer.end() ? RecordedSettings(state, life) : &update->settings;
  }
  return census;
}

/// What the processes say about one setting.
struct Opinions {
  std::set<std::string> values;
  bool are_known = true;  ///< No process is missing.
  bool all_state = true;  ///< Every process states its value.
};

Opinions OpinionsOn(const SharedSetting& setting, const Census& census) {
  Opinions opinions{.are_known = !census.empty()};
  for (const auto& [store, settings] : census) {
    const SettingValue* const value = settings == nullptr ? nullptr : FindValue(*settings, setting.name);
    opinions.are_known &= settings != nullptr;
    opinions.all_state &= value != nullptr && value->is_explicit;
    if (value != nullptr) opinions.values.insert(value->text);
  }
  return opinions;
}

/// Brings one value of `decided` up to date. `has_left` says that a store has just changed its own value away from the
/// cluster's. Otherwise a default never displaces a value, because the stores that stated it may only have been
/// removed.
void Agree(const SharedSetting& setting, const Opinions& opinions, bool has_left, SettingMap& decided) {
  const SettingValue* const present = FindValue(decided, setting.name);
  if (!opinions.are_known || (present != nullptr && present->is_explicit)) return;
  const std::string name(setting.name);
  const bool is_unanimous = opinions.values.size() == 1;
  if (setting.scope() == SettingScope::kCluster) {
    const bool is_change =
        opinions.all_state || (setting.kind == SharedKind::kValue && (present == nullptr || has_left));
    if (is_unanimous && is_change) decided[name] = {.text = *opinions.values.begin()};
  } else if (present != nullptr && setting.Protects(present->text) && !opinions.values.empty()) {
    return;  // Only an admission lowers a protection.
  } else if (is_unanimous) {
    decided[name] = {.text = *opinions.values.begin()};
  } else {
    decided.erase(name);
  }
}

/// Returns the records that make `decided` the cluster's settings.
std::vector<PdRecord> RecordsFor(const PdState& state, SettingMap decided) {
  const std::map<std::string, std::string> present = SettingsOf(state);
  std::map<std::string, std::string> changes;
  for (const SharedSetting& setting : SharedSettings()) {
    const auto value = decided.find(setting.name);
    if (setting.kind != SharedKind::kPdValue || value == decided.end() || value->second.is_explicit) continue;
    if (value->second.text != present.at(value->first)) changes[value->first] = value->second.text;
    decided.erase(value);
  }
  // Too few stores for the replicas, say. The next round tries again, and `ctl health` shows the difference meanwhile.
  std::vector<PdRecord> records;
  if (!changes.empty()) records = DecidePdValues(state, changes).value_or(PdCommand()).records;
  if (decided != state.settings()) records.emplace_back(SettingsRecord{std::move(decided)});
  return records;
}

/// Taking `--certificates` away ends the steps that turn TLS off, and concerns the ports for clients too.
bool IsDeliberate(const SharedSetting& setting, const SettingValue& own, const SettingMap* before) {
  if (own.is_explicit) return true;
  const SettingValue* const mode = before == nullptr ? nullptr : FindValue(*before, "cluster_tls.mode");
  return setting.name.starts_with("tls") && mode != nullptr && (mode->text == "accept" || mode->text == "dial");
}

bool Violates(const SharedSetting& setting, const SettingValue& required, const SettingValue& own) {
  return own.text != required.text && (setting.kind == SharedKind::kTiming || setting.Protects(required.text));
}

std::string UnmetText(const SharedSetting& setting, const SettingValue& required, const SettingValue& own) {
  return fmt::format("the cluster requires {} = {}, but this store has {}: give it {}", setting.name, required.text,
                     own.text, setting.remedy);
}

Status Unmet(const SharedSetting& setting, const SettingValue& required, const SettingValue& own) {
  std::string text = UnmetText(setting, required, own);
  if (setting.kind == SharedKind::kProtection) {
    text += fmt::format(", or lift the requirement with `orrery ctl config set {}={}`", setting.name, own.text);
  }
  return {StatusCode::kWrongTarget, std::move(text)};
}

/// Judges the settings of one process against the requirements.
struct Examination {
  const ProcessRecord& applicant;
  const SettingMap* before;  ///< What the same data directory had when it was last recorded.
  bool is_member;
  const Census& census;
  const std::set<StoreId>& serving;

  /// Takes a requirement out of `decided` if the applicant may lift it.
  Status Check(const SharedSetting& setting, SettingMap& decided) const {
    const SettingValue* const required = FindValue(decided, setting.name);
    const SettingValue* const own = FindValue(applicant.settings, setting.name);
    if (required == nullptr || own == nullptr || !Violates(setting, *required, *own)) return Status::Ok();
    if (!is_member || required->is_explicit) return Unmet(setting, *required, *own);
    const Opinions opinions = OpinionsOn(setting, census);
    const bool have_all_changed = opinions.are_known && !opinions.values.contains(required->text);
    if (setting.kind == SharedKind::kTiming || have_all_changed || IsDeliberate(setting, *own, before)) {
      decided.erase(std::string(setting.name));
      return Status::Ok();
    }
    std::vector<uint64_t> awaited;
    for (const auto& [store, settings] : census) {
      const SettingValue* const value = settings == nullptr ? nullptr : FindValue(*settings, setting.name);
      const bool has_protection = value != nullptr && setting.Protects(value->text);
      if (has_protection && serving.contains(store)) return Unmet(setting, *required, *own);
      if (has_protection || settings == nullptr) awaited.push_back(store.value());
    }
    // No store may be left that takes `ctl config set`, so that is not advised.
    return {StatusCode::kUnavailable,
            fmt::format("{}. It waits, because the requirement ends if these stores start without it too: {}",
                        UnmetText(setting, *required, *own), fmt::join(awaited, ", "))};
  }

  bool HasLeft(const SharedSetting& setting, const SettingMap& decided) const {
    const SettingValue* const earlier = before == nullptr ? nullptr : FindValue(*before, setting.name);
    const SettingValue* const present = FindValue(decided, setting.name);
    return is_member && earlier != nullptr && present != nullptr && earlier->text == present->text;
  }
};

/// A directory that can never register again has no say.
bool HasSay(const PdState& state, StoreLife life) {
  const auto known = state.stores().find(life.store);
  if (known == state.stores().end()) return life.store.valid() && life.incarnation.valid();
  return known->second.state != StoreState::kTombstone && std::ranges::count(known->second.past, life.incarnation) == 0;
}

}  // namespace

SettingMap ClusterSettingsOf(const PdState& state) {
  if (!Has(state.version(), Feature::kClusterSettings)) return {};
  SettingMap values = state.settings();
  const std::map<std::string, std::string> present = SettingsOf(state);
  for (const SharedSetting& setting : SharedSettings()) {
    const std::string name(setting.name);
    if (setting.kind == SharedKind::kPdValue) values[name].text = present.at(name);
  }
  return values;
}

AdmissionDecision DecideAdmission(const PdState& state, const std::vector<RegionMember>& members,
                                  const ProcessRecord& applicant, const std::set<StoreId>& serving) {
  AdmissionDecision decision{.command = {.decided_on = state.decided_at(), .records = {}}, .verdict = Status::Ok()};
  if (!Has(state.version(), Feature::kClusterSettings)) return decision;
  const StoreLife life = applicant.life;
  const Census census = TakeCensus(state, members, {&applicant, 1});
  const auto counted = census.find(life.store);
  const Examination examination{.applicant = applicant,
                                .before = RecordedSettings(state, life),
                                .is_member = counted != census.end() && counted->second == &applicant.settings,
                                .census = census,
                                .serving = serving};
  SettingMap decided = state.settings();
  for (const SharedSetting& setting : SharedSettings()) {
    const Status verdict = examination.Check(setting, decided);
    if (verdict.code() == StatusCode::kWrongTarget) return {.command = decision.command, .verdict = verdict};
    if (decision.verdict.ok()) decision.verdict = verdict;
  }
  if (!HasSay(state, life)) return decision;
  if (decision.verdict.ok()) {
    for (const SharedSetting& setting : SharedSettings()) {
      Agree(setting, OpinionsOn(setting, census), examination.HasLeft(setting, state.settings()), decided);
    }
    decision.command.records = RecordsFor(state, std::move(decided));
  }
  if (examination.before == nullptr || *examination.before != applicant.settings) {
    const auto known = state.processes().find(life.store);
    const StoreOrigin origin = known == state.processes().end() ? StoreOrigin() : known->second.origin;
    decision.command.records.emplace_back(
        ProcessRecord{.life = life, .origin = origin, .settings = applicant.settings});
  }
  return decision;
}

bool IsAdmittedAlready(const PdState& state, const ProcessRecord& applicant) {
  if (!Has(state.version(), Feature::kClusterSettings)) return true;
  const SettingMap* const recorded = RecordedSettings(state, applicant.life);
  const auto is_met = [&](const auto& each) {
    const SharedSetting* const setting = FindSharedSetting(each.first);
    const SettingValue* const own = FindValue(applicant.settings, each.first);
    return setting == nullptr || own == nullptr || !Violates(*setting, each.second, *own);
  };
  return recorded != nullptr && *recorded == applicant.settings && std::ranges::all_of(state.settings(), is_met);
}

Status CheckAdmitted(const PdState& state, StoreLife life) {
  const SettingMap* const own = RecordedSettings(state, life);
  for (const auto& [name, required] : state.settings()) {
    const SharedSetting* const setting = FindSharedSetting(name);
    if (setting == nullptr || !setting->Protects(required.text)) continue;
    const SettingValue* const value = own == nullptr ? nullptr : FindValue(*own, name);
    if (own != nullptr && (value == nullptr || setting->Protects(value->text))) continue;
    return {StatusCode::kUnavailable,
            fmt::format("store {} has not shown yet that it has {} = {}", life.store.value(), name, required.text)};
  }
  return Status::Ok();
}

PdCommand DecideAgreement(const PdState& state, const std::vector<RegionMember>& members) {
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (!Has(state.version(), Feature::kClusterSettings)) return command;
  const Census census = TakeCensus(state, members);
  SettingMap decided = state.settings();
  for (const SharedSetting& setting : SharedSettings()) Agree(setting, OpinionsOn(setting, census), false, decided);
  command.records = RecordsFor(state, std::move(decided));
  return command;
}

std::vector<PdRecord> FirstAgreement(const PdState& state, const std::vector<RegionMember>& members,
                                     const std::vector<ProcessRecord>& processes) {
  const Census census = TakeCensus(state, members, processes);
  const std::map<std::string, std::string> present = SettingsOf(state);
  const std::map<std::string, std::string> defaults = SettingsOf(PdState());
  SettingMap decided;
  for (const SharedSetting& setting : SharedSettings()) {
    Opinions opinions = OpinionsOn(setting, census);
    if (setting.kind != SharedKind::kPdValue) {
      Agree(setting, opinions, false, decided);
      continue;
    }
    // Earlier releases did not record whether `ctl config set` has chosen a value. If a store has another, it has.
    const std::string name(setting.name);
    if (!opinions.all_state) opinions.values.insert(defaults.at(name));
    if (opinions.values.size() > opinions.values.count(present.at(name))) decided[name] = {.is_explicit = true};
  }
  std::vector<PdRecord> records(processes.begin(), processes.end());
  if (!decided.empty()) records.emplace_back(SettingsRecord{std::move(decided)});
  return records;
}

Status CheckAllProtected(const PdState& state, const std::vector<RegionMember>& members, const SharedSetting& setting) {
  for (const auto& [store, settings] : TakeCensus(state, members)) {
    const SettingValue* const value = settings == nullptr ? nullptr : FindValue(*settings, setting.name);
    if (settings != nullptr && (value == nullptr || setting.Protects(value->text))) continue;
    return {StatusCode::kConflict, fmt::format("{} cannot be required before every store has it: give store {} {}",
                                               setting.name, store.value(), setting.remedy)};
  }
  return Status::Ok();
}

}  // namespace orrery
