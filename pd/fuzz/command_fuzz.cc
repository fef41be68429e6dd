// libFuzzer target: commands of the placement driver's log, from bytes to state and back.

#include "pd/etcd/etcd_state.h"
#include "pd/state/pd_state.h"
#include "runtime/base/assert.h"

using orrery::Bytes;
using orrery::ByteView;

namespace {

Bytes Rows(const auto& state) {
  Bytes rows;
  orrery::Encoder out(rows);
  state.VisitRows([&out](ByteView name, std::optional<ByteView> value) {
    out.LengthPrefixed(name).LengthPrefixed(value.value_or(ByteView()));
  });
  return rows;
}

void FuzzEtcd(ByteView bytes) {
  const orrery::Result<orrery::EtcdCommand> command = orrery::DecodeEtcdCommand(bytes);
  orrery::EtcdState state;
  if (!command.ok() || !state.Apply(*command, [](ByteView, std::optional<ByteView>) {}).ok()) return;
  orrery::EtcdCommand rows;
  state.VisitRows([&rows](ByteView name, std::optional<ByteView> value) {
    ORRERY_ASSERT(orrery::DecodeEtcdRow(name, *value, rows).ok());
  });
  ORRERY_ASSERT(Rows(orrery::EtcdState::FromRows(rows).value()) == Rows(state));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  if (orrery::IsEtcdCommand(bytes)) FuzzEtcd(bytes);
  const orrery::Result<orrery::PdCommand> command = orrery::DecodePdCommand(bytes);
  if (!command.ok()) return 0;
  const orrery::Result<orrery::PdCommand> again = orrery::DecodePdCommand(orrery::EncodePdCommand(command.value()));
  ORRERY_ASSERT(again.ok());
  ORRERY_ASSERT(again.value() == command.value());

  orrery::PdState state;
  for (uint64_t index = 1; index < 3; ++index) {
    state.Apply(orrery::LogIndex(index), command.value(), [](ByteView, std::optional<ByteView>) {});
  }
  // Whatever the command made of the state can be stored and read back.
  orrery::PdState restored;
  state.VisitRows([&restored](ByteView name, std::optional<ByteView> value) {
    const orrery::Status status = restored.Restore(name, *value);
    ORRERY_ASSERT_THAT(status.ok(), status.ToString());
  });
  ORRERY_ASSERT(Rows(restored) == Rows(state));
  return 0;
}
