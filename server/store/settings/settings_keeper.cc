#include "server/store/settings/settings_keeper.h"

#include <algorithm>
#include <utility>

#include "api/cluster_api.h"
#include "api/methods.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/message_file.h"
#include "server/store/settings/admission_request.h"
#include "server/store/settings/own_settings.h"
#include "server/store/version_gate.h"

namespace orrery {
namespace {

constexpr TunableDuration kSettingsInterval("timeout.server.settings_interval", seconds(2), milliseconds(50));
constexpr Duration kAdmissionRetry = milliseconds(100);
constexpr Duration kAdmissionPatience = seconds(5);

std::set<std::string> MissingProtections(const SettingMap& own) {
  std::set<std::string> missing;
  for (const auto& [name, value] : own) {
    const SharedSetting& setting = *FindSharedSetting(name);
    if (setting.kind == SharedSetting::Kind::kProtection && !setting.Protects(value.text)) missing.insert(name);
  }
  return missing;
}

}  // namespace

SettingsKeeper::SettingsKeeper(Runtime& runtime, StoreConfig& config)
    : runtime_(runtime), config_(config), own_(OwnSettingsOf(config)), unprotected_(MissingProtections(own_)) {}

void SettingsKeeper::Load(uint32_t prepared_version, bool has_replicas) {
  Result<Bytes> bytes = Bytes();
  runtime_.offload.Run(Lane::kBackground, [&] { bytes = ReadMessageFile(runtime_.disk, kSettingsFile); });
  const auto file = bytes.ok() ? ParseClusterMessage<clusterpb::SettingsFile>(*bytes) : bytes.status();
  if (file.ok() && file->cluster() == config_.cluster.value()) {
    persisted_ = *bytes;
    cluster_ = SettingMapOf(file->settings());
    excused_.insert(file->unprotected().begin(), file->unprotected().end());
  } else if (!file.ok() && file.code() != StatusCode::kNotFound) {
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "settings", "file {}: {}; the placement driver will send them again",
               kSettingsFile, file.status().ToString());
  }
  ApplyClusterSettings(cluster_, own_, config_);
  started_empty_ = !has_replicas;
  if (Has(prepared_version, Feature::kClusterSettings) && !std::ranges::includes(excused_, unprotected_)) {
    ORRERY_PROBE(runtime_.probes, "server.settings.start_held");
    standing_ = Standing::kWeakened;
  } else if (started_empty_) {
    standing_ = Standing::kNew;
  } else {
    excused_ = unprotected_;
    return;
  }
  admission_ = {StatusCode::kBusy, "this store waits for the placement driver to check its settings"};
  if (standing_ == Standing::kWeakened) {
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "settings", "{}", admission_.message());
  }
}

Task SettingsKeeper::Follow(PdClient& pd, const VersionGate& gate) {
  return runtime_.domain.Spawn("settings", [this, &pd, &gate] {
    while (true) {
      // Before PD hears of a protection, the file must say that the next start may not lack it unasked.
      std::erase_if(excused_, [this](const std::string& name) { return !unprotected_.contains(name); });
      const bool is_noted = (standing_ == Standing::kNew && persisted_.empty()) || Persist().ok();
      const bool is_due = !admission_.ok() || Has(gate.prepared_version(), Feature::kClusterSettings);
      if (is_noted && is_due) Refresh(pd, {config_.store, gate.incarnation()});
      runtime_.scheduler.SleepFor(admission_.ok() ? kSettingsInterval.Get() : kAdmissionRetry);
    }
  });
}

void SettingsKeeper::Refresh(PdClient& pd, StoreLife self) {
  Result<AdmissionAnswer> answer =
      AskForAdmission(pd, self, own_, Deadline::After(runtime_.clock.Now(), kAdmissionPatience));
  if (!answer.ok()) return;  // The next round asks again.
  if (answer->verdict.code() == StatusCode::kWrongTarget) {
    ORRERY_PROBE(runtime_.probes, "server.settings.refused");
    return runtime_.process.Exit(answer->verdict);
  }
  if (!answer->verdict.ok()) return Wait(std::string(answer->verdict.message()));
  Adopt(std::move(answer->cluster));
  excused_ = unprotected_;
  standing_ = Standing::kAdmitted;
  admission_ = Status::Ok();
  admitted_.NotifyAll();
  Persist().IgnoreError();  // The next round tries again.
}

void SettingsKeeper::Wait(std::string reason) {
  // A process that serves was overtaken by a requirement, and a new start holds it back.
  if (admission_.ok()) return runtime_.process.Exit({StatusCode::kWrongTarget, std::move(reason)});
  if (admission_.message() == reason) return;
  ORRERY_PROBE(runtime_.probes, "server.settings.waits_for_others");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "settings", "{}", reason);
  admission_ = {StatusCode::kBusy, std::move(reason)};
}

void SettingsKeeper::Adopt(SettingMap cluster) {
  if (cluster == cluster_) return;
  for (const auto& [name, value] : cluster) {
    const SettingValue* const earlier = FindValue(cluster_.contains(name) ? cluster_ : own_, name);
    if (earlier == nullptr || earlier->text == value.text) continue;
    if (FindSharedSetting(name)->scope() != SettingScope::kCluster) continue;
    ORRERY_PROBE(runtime_.probes, "server.settings.followed");
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "settings", "following the cluster's {} = {} instead of {}", name,
               Printable(value.text), Printable(earlier->text));
  }
  for (const auto& [name, earlier] : cluster_) {
    const SharedSetting& setting = *FindSharedSetting(name);
    const SettingValue* const value = FindValue(cluster, name);
    if (!setting.Protects(earlier.text) || (value != nullptr && setting.Protects(value->text))) continue;
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "settings", "the cluster no longer requires {} = {}", name, earlier.text);
  }
  cluster_ = std::move(cluster);
  ApplyClusterSettings(cluster_, own_, config_);
  for (const auto& listener : listeners_) listener();
}

Status SettingsKeeper::Persist() {
  clusterpb::SettingsFile file;
  file.set_cluster(config_.cluster.value());
  ToMessages(cluster_, *file.mutable_settings());
  for (const std::string& name : excused_) file.add_unprotected(name);
  Bytes bytes = file.SerializeAsString();
  if (bytes == persisted_) return Status::Ok();
  Status written;
  runtime_.offload.Run(Lane::kBackground, [&] { written = WriteMessageFile(runtime_.disk, kSettingsFile, bytes); });
  if (written.ok()) {
    persisted_ = std::move(bytes);
    return written;
  }
  // On a full disk the store goes on following the cluster, unless the file excuses a protection that it has now.
  const auto old = ParseClusterMessage<clusterpb::SettingsFile>(persisted_).value_or(clusterpb::SettingsFile());
  const auto is_still_missing = [this](const std::string& name) { return excused_.contains(name); };
  return std::ranges::all_of(old.unprotected(), is_still_missing) ? Status::Ok() : written;
}

void SettingsKeeper::Subscribe(std::function<void()> listener) {
  listeners_.emplace_back(std::move(listener))();
}

void SettingsKeeper::AwaitAdmission() {
  admitted_.Await([this] { return admission_.ok(); });
}

Status SettingsKeeper::CheckSend(RpcMethod method) const {
  // A store with replicas may lead them, and PD too, which it cannot do without asking others.
  if (admission_.ok() || !started_empty_ || method == RpcMethod(ClusterMethod::kAdmit)) return Status::Ok();
  const MethodInfo* const info = FindMethod(method.number());
  const bool is_harmless = info != nullptr && info->effect == MethodEffect::kRead && info->needs != Needs::kGrants &&
                           info->timeouts != MethodTimeouts::kLongPoll;
  return is_harmless ? Status::Ok() : admission_;
}

Status SettingsKeeper::CheckServe(RpcMethod method) const {
  const bool describes_process =
      method == RpcMethod(KvMethod::kIdentify) || method == RpcMethod(ClusterMethod::kInspect);
  return standing_ != Standing::kWeakened || describes_process ? Status::Ok() : admission_;
}

}  // namespace orrery
