#include "pd/pd_machine.h"

#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"

namespace orrery {

Status PdMachine::Load(EngineReader& engine) {
  state_ = PdState();
  const size_t prefix = MachineKey(kPdRegion, "").size();
  const std::unique_ptr<EngineIterator> rows = engine.NewIterator(MachineRows(kPdRegion));
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    ORRERY_RETURN_IF_ERROR(state_.Restore(rows->key().substr(prefix), rows->value()));
  }
  ORRERY_RETURN_IF_ERROR(rows->status());
  return CheckVersion();
}

Status PdMachine::CheckVersion() const {
  if (state_.version() <= version_max_) return Status::Ok();
  return Status(StatusCode::kVersionMismatch, "the placement driver's log has cluster version " +
                                                  std::to_string(state_.version()) +
                                                  ", which this program does not support");
}

Result<ApplyOutcome> PdMachine::Apply(const LogPosition& at, ByteView command, WriteBatch& out) {
  ORRERY_ASSIGN_OR_RETURN(const PdCommand decoded, DecodePdCommand(command));
  const StatusCode code = state_.Apply(at.index, decoded, [&out](ByteView name, std::optional<ByteView> value) {
    const Bytes key = MachineKey(kPdRegion, name);
    if (value) {
      out.Put(ColumnFamily::kMeta, key, *value);
    } else {
      out.Delete(ColumnFamily::kMeta, key);
    }
  });
  ORRERY_RETURN_IF_ERROR(CheckVersion());
  return ApplyOutcome{.code = code, .index = at.index};
}

void PdMachine::FinishBatch(LogIndex, WriteBatch&) {}  // Every row is written as soon as it changes.

void PdMachine::AppendReplicated(Bytes& out) const {
  Encoder encoder(out);
  state_.VisitRows([&encoder](ByteView name, std::optional<ByteView> value) {
    encoder.LengthPrefixed(name).LengthPrefixed(value.value_or(ByteView()));
  });
}

std::unique_ptr<StateMachine> PdMachine::Split(const Region& child, WriteBatch&) const {
  ORRERY_UNREACHABLE("the placement driver's group is never split, yet there is " + ToString(child));
}

}  // namespace orrery
