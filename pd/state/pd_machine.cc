#include "pd/state/pd_machine.h"

#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"

namespace orrery {

Status PdMachine::Load(EngineReader& engine) {
  // Reading suspends, and meanwhile others must not see a part of the state.
  PdState state;
  EtcdCommand etcd_rows;
  const size_t prefix = MachineKey(kPdRegion, "").size();
  const std::unique_ptr<EngineIterator> rows = engine.NewIterator(MachineRows(kPdRegion));
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    const ByteView name = rows->key().substr(prefix);
    ORRERY_RETURN_IF_ERROR(IsEtcdRow(name) ? DecodeEtcdRow(name, rows->value(), etcd_rows)
                                           : state.Restore(name, rows->value()));
  }
  ORRERY_RETURN_IF_ERROR(rows->status());
  ORRERY_ASSIGN_OR_RETURN(etcd_, EtcdState::FromRows(std::move(etcd_rows)));
  state_ = std::move(state);
  return CheckVersion();
}

Status PdMachine::CheckVersion() const {
  if (state_.version() <= version_max_) return Status::Ok();
  return Status(StatusCode::kVersionMismatch, "the placement driver's log has cluster version " +
                                                  std::to_string(state_.version()) +
                                                  ", which this program does not support");
}

Result<ApplyOutcome> PdMachine::Apply(const LogPosition& at, ByteView command, WriteBatch& out) {
  const auto write = [&out](ByteView name, std::optional<ByteView> value) {
    const Bytes key = MachineKey(kPdRegion, name);
    if (value) {
      out.Put(ColumnFamily::kMeta, key, *value);
    } else {
      out.Delete(ColumnFamily::kMeta, key);
    }
  };
  if (IsEtcdCommand(command)) {
    ORRERY_ASSIGN_OR_RETURN(EtcdCommand changes, DecodeEtcdCommand(command));
    const Status applied = etcd_.Apply(std::move(changes), write);
    if (applied.code() == StatusCode::kCorruption) return applied;
    return ApplyOutcome{.code = applied.code(), .index = at.index};
  }
  ORRERY_ASSIGN_OR_RETURN(const PdCommand decoded, DecodePdCommand(command));
  const StatusCode code = state_.Apply(at.index, decoded, write);
  ORRERY_RETURN_IF_ERROR(CheckVersion());
  return ApplyOutcome{.code = code, .index = at.index};
}

void PdMachine::FinishBatch(LogIndex, WriteBatch&) {}  // Every row is written as soon as it changes.

void PdMachine::AppendReplicated(Bytes& out) const {
  Encoder encoder(out);
  const auto append = [&encoder](ByteView name, std::optional<ByteView> value) {
    encoder.LengthPrefixed(name).LengthPrefixed(value.value_or(ByteView()));
  };
  state_.VisitRows(append);
  etcd_.VisitRows(append);
}

std::unique_ptr<StateMachine> PdMachine::Split(const Region& child, WriteBatch&) const {
  ORRERY_UNREACHABLE("the placement driver's group is never split, yet there is " + ToString(child));
}

}  // namespace orrery
