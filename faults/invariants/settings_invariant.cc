#include "faults/invariants/settings_invariant.h"

#include <fmt/core.h>

#include <string>

#include "api/methods.h"
#include "pd/state/pd_machine.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "server/store/settings/own_settings.h"

namespace orrery::faults {
namespace {

constexpr Duration kSettingsLookInterval = milliseconds(20);
/// A store asks every two seconds, and its last question before the healing may take five.
constexpr Duration kFollowedWithin = seconds(20);

bool HasServedKeys(const RpcServer& server) {
  for (const auto& [method, stats] : server.methods()) {
    const MethodInfo* const info = FindMethod(method.number());
    if (info != nullptr && info->needs == Needs::kGrants && stats.micros.count() > stats.errors) return true;
  }
  return false;
}

bool IsRegistered(StoreServices& services) {
  const StoreAgent* const agent = services.driver() == nullptr ? nullptr : services.driver()->agent();
  return agent != nullptr && agent->registration().ok();
}

}  // namespace

void SettingsInvariant::OnBoot(StoreId, Runtime&, StoreConfig&) {
  disturbed_at_ = cluster_.world().Now();
}

std::optional<NodeLayers> SettingsInvariant::LayersOfStore(StoreId store) {
  Node* const node = cluster_.world().NodeOf(NodeIdOf(store));
  return node == nullptr ? std::nullopt : LayersOf(*node);
}

void SettingsInvariant::AfterEvent() {
  const Duration now = cluster_.world().Now();
  if (now < next_look_ || !cluster_.shape().placement) return;
  next_look_ = now + kSettingsLookInterval;
  for (const StoreId store : cluster_.stores()) {
    const std::optional<NodeLayers> layers = LayersOfStore(store);
    const Peer* const driver = layers ? layers->data.store().Find(kPdRegion) : nullptr;
    if (driver == nullptr || !driver->initialised()) continue;
    const PdState& state = driver->machine_as<PdMachine>().state();
    if (state.decided_at() <= decided_at_) continue;
    decided_at_ = state.decided_at();
    if (decided_ != state.settings()) disturbed_at_ = now;
    decided_ = state.settings();
  }
  for (const StoreId store : cluster_.stores()) {
    const std::optional<NodeLayers> layers = LayersOfStore(store);
    if (!layers) continue;
    CheckRequirements(store, *layers);
    if (!cluster_.healed() || now < disturbed_at_ + kFollowedWithin || !IsRegistered(layers->services)) continue;
    CheckFollowed(store, *layers);
  }
}

void SettingsInvariant::CheckRequirements(StoreId store, const NodeLayers& layers) {
  for (const auto& [name, required] : decided_) {
    if (!FindSharedSetting(name)->Protects(required.text)) continue;
    const SettingValue* const own = FindValue(layers.data.settings().own(), name);
    if (own == nullptr || own->text == required.text) continue;
    const char* deed = nullptr;
    if (IsRegistered(layers.services)) deed = "has registered";
    if (HasServedKeys(layers.services.server())) deed = "has served keys";
    if (name == "encryption" && !layers.data.store().peers().empty()) deed = "holds a replica";
    if (deed == nullptr) continue;
    return cluster_.Break("requirement-met",
                          fmt::format("store {} {} with {} = {}, although the cluster requires {}", store.value(), deed,
                                      name, own->text, required.text),
                          name);
  }
}

void SettingsInvariant::CheckFollowed(StoreId store, const NodeLayers& layers) {
  for (const auto& [name, used] : OwnSettingsOf(layers.data.config())) {
    const SettingValue* const decided = FindValue(decided_, name);
    if (decided == nullptr || FindSharedSetting(name)->kind != SharedSetting::Kind::kValue) continue;
    if (decided->text == used.text) continue;
    return cluster_.Break("settings-followed",
                          fmt::format("store {} uses {} = {}, although the cluster has {}", store.value(), name,
                                      used.text, decided->text),
                          name);
  }
}

}  // namespace orrery::faults
