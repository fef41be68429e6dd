// libFuzzer target: every message to the placement driver, and what stores remember of their cluster. What decodes must
// encode to something that decodes to the same.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "api/pd/moment.h"
#include "api/pd/pd_admin_api.h"
#include "server/store/known_cluster.h"

namespace orrery {
namespace {

bool operator==(const KeyspaceDeletions& left, const KeyspaceDeletions& right) {
  const auto fields = [](const KeyspaceDeletion& each) { return std::tie(each.keyspace, each.steps, each.is_stalled); };
  return std::ranges::equal(left.deletions, right.deletions, {}, fields, fields);
}

template <class Message>
void FuzzOne(ByteView bytes) {
  const Result<Message> message = DecodePd<Message>(bytes);
  if (message.ok()) ORRERY_ASSERT(DecodePd<Message>(EncodePd(*message)).value() == *message);
}

/// For messages that cannot be compared.
template <class Message>
void FuzzEncoding(ByteView bytes) {
  const Result<Message> message = DecodePd<Message>(bytes);
  if (message.ok()) ORRERY_ASSERT(EncodePd(DecodePd<Message>(EncodePd(*message)).value()) == EncodePd(*message));
}

template <class... Messages>
void FuzzAll(ByteView bytes) {
  (FuzzOne<Messages>(bytes), ...);
}

}  // namespace
}  // namespace orrery

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace orrery;
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  FuzzAll<StoreReport, RegionReport, std::optional<Instruction>, StoreOrders, PdOverview, RegionWish, uint64_t,
          OperatorList, Sentences, StoreDetail, GcOverview, ServiceOrder, KeyspaceOverview, KeyspaceList,
          KeyspaceDeletions, Moment>(bytes);
  FuzzEncoding<MomentVerdict>(bytes);
  FuzzEncoding<KeyspaceLives>(bytes);
  FuzzEncoding<KeyspaceHistory>(bytes);
  std::ignore = DecodePd<Registration>(bytes).ok();
  std::ignore = DecodePd<TakeRequest>(bytes).ok();
  const Result<KnownCluster> known = DecodeKnownCluster(bytes);
  if (known.ok()) ORRERY_ASSERT(DecodeKnownCluster(EncodeKnownCluster(*known)).value() == *known);
  return 0;
}
