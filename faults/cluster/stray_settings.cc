#include "faults/cluster/stray_settings.h"

#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr double kStrayShare = 0.3;
/// Each keeps the store away for a while, which the checks of availability do not know of.
constexpr uint32_t kRefusalsMax = 2;

}  // namespace

void StraySettings::OnRun(StoreId machine, Runtime& runtime, bool is_checked_first, bool is_blank) {
  if (machine_.valid() && machine != machine_) return;
  mistake_ = Mistake::kNone;
  Random draw = runtime.random.Split("stray settings");
  const bool has_agreed = shape_.placement && shape_.finalized && shape_.replicas() > 1;
  if (!is_allowed_ || !has_agreed || shape_.options_seed == 0 || !draw.Chance(kStrayShare)) return;
  machine_ = machine;
  mistake_ = Mistake::kOtherValues;
  if (refusals_ < kRefusalsMax && draw.Chance(0.6)) {
    if (is_checked_first && shape_.redis) mistake_ = Mistake::kNoRedisPassword;
    if (is_checked_first && shape_.access_clients > 0) mistake_ = Mistake::kNoAccessControl;
    if (is_blank && shape_.encrypted) mistake_ = Mistake::kNoMasterKey;
  }
  if (mistake_ == Mistake::kOtherValues) {
    ORRERY_PROBE(runtime.probes, "faults.store.other_settings");
    return;
  }
  ORRERY_PROBE(runtime.probes, "faults.store.lacks_protection");
  ++refusals_;
}

void StraySettings::Apply(StoreId machine, StoreConfig& config) const {
  if (machine != machine_) return;
  switch (mistake_) {
    case Mistake::kNone: return;
    case Mistake::kOtherValues:
      config.placement.versions_kept = seconds(1);
      config.placement.pd_members = 1;
      config.declared.stated_settings = {"pd_members", "versions_kept_ms"};
      return;
    case Mistake::kNoAccessControl: config.auth.required = false; return;
    case Mistake::kNoRedisPassword: config.redis_password.clear(); return;
    // The disk stays encrypted, so that the machine's next run can use it.
    case Mistake::kNoMasterKey: config.declared.is_encrypted = false; return;
  }
}

}  // namespace orrery::faults
