#include "raft/region/merge.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {

std::optional<MergeChange> ApplyMergeStep(const Region& region, const MergeState& state, MergeStep step,
                                          const MergeAttempt& attempt, LogIndex index) {
  const auto is = [&](MergeRole role) { return state.role == role && state.attempt == attempt; };
  const bool is_free = state.role == MergeRole::kNone;
  MergeChange change{.state = {}, .version = region.epoch.version, .begin = region.begin};
  switch (step) {
    case MergeStep::kExpect:
      if (!is_free || region.id != attempt.target || region.epoch != attempt.target_epoch) return std::nullopt;
      change.state = {.role = MergeRole::kExpecting, .attempt = attempt};
      change.state.attempt.number = index;
      return change;
    case MergeStep::kFreeze:
      if (!is_free || region.id != attempt.source || region.epoch != attempt.source_epoch) return std::nullopt;
      change.state = {.role = MergeRole::kFrozen, .attempt = attempt};
      return change;
    case MergeStep::kAbsorb:
      if (!is(MergeRole::kExpecting)) return std::nullopt;
      change.version = std::max(region.epoch.version, attempt.source_epoch.version) + 1;
      change.begin = attempt.source_begin;
      return change;
    case MergeStep::kAbandon:
      if (!is(MergeRole::kExpecting)) return std::nullopt;
      change.state = {.role = MergeRole::kAbandoning, .attempt = attempt};
      return change;
    case MergeStep::kThaw:
      if (region.id != attempt.source || region.epoch.version != attempt.source_epoch.version) return std::nullopt;
      if (state.role == MergeRole::kFrozen && state.attempt != attempt) return std::nullopt;
      if (state.role != MergeRole::kFrozen) change.state = state;  // It may be the target of another merge.
      ++change.version;                                            // Frozen or not: a late freeze then has no effect.
      return change;
    case MergeStep::kRelease: return is(MergeRole::kAbandoning) ? std::optional(change) : std::nullopt;
  }
  ORRERY_UNREACHABLE("step of a merge");
}

Bytes EncodeMergeAttempt(const MergeAttempt& attempt) {
  Bytes bytes;
  Encoder out(bytes);
  out.Varint(attempt.source.value()).Varint(attempt.source_epoch.version).Varint(attempt.source_epoch.conf_version);
  out.Varint(attempt.target.value()).Varint(attempt.target_epoch.version).Varint(attempt.target_epoch.conf_version);
  out.LengthPrefixed(attempt.source_begin).Varint(attempt.number.value());
  return bytes;
}

Result<MergeAttempt> DecodeMergeAttempt(ByteView bytes) {
  Decoder in(bytes);
  MergeAttempt attempt;
  attempt.source = RegionId(in.Varint());
  attempt.source_epoch = {.version = in.Varint(), .conf_version = in.Varint()};
  attempt.target = RegionId(in.Varint());
  attempt.target_epoch = {.version = in.Varint(), .conf_version = in.Varint()};
  attempt.source_begin = Bytes(in.LengthPrefixed());
  attempt.number = LogIndex(in.Varint());
  ORRERY_RETURN_IF_ERROR(in.Finish("merge attempt"));
  return attempt;
}

Bytes EncodeMergeState(const MergeState& state) {
  ORRERY_ASSERT(state.role != MergeRole::kNone);
  return Bytes(1, static_cast<char>(state.role)) + EncodeMergeAttempt(state.attempt);
}

Result<MergeState> DecodeMergeState(ByteView bytes) {
  const auto role = bytes.empty() ? MergeRole::kNone : static_cast<MergeRole>(bytes.front());
  if (role == MergeRole::kNone || role > MergeRole::kFrozen) {
    return Status(StatusCode::kCorruption, "merge state: unknown role");
  }
  ORRERY_ASSIGN_OR_RETURN(MergeAttempt attempt, DecodeMergeAttempt(bytes.substr(1)));
  return MergeState{.role = role, .attempt = std::move(attempt)};
}

}  // namespace orrery
