#pragma once

#include <memory>
#include <span>

#include "api/traffic/space_saving.h"
#include "raft/region/store/store.h"
#include "server/store/request_controls.h"
#include "server/store/txn/messages.h"

namespace orrery {

class Rights;
class Traffic;

/// One transactional request at work. Its handler fills in the response, or returns why it could not.
struct TxnCall {
  const kvrpcpb::Context& context;
  Deadline deadline;
  TxnKeys keys;
  Bytes row_key;                                   ///< What the request is about, for errors of routing.
  std::shared_ptr<const Rights> limits = nullptr;  ///< Null: the caller may do everything.
  size_t answer_bytes_max = SIZE_MAX;              ///< As in CallContext.
  /// A read counts its rows here, and returns kTooLarge for any limit but that of time. Its region may then be split.
  ReadProgress read = {};

  bool MayWrite(ByteView row) const;
  RegionId region() const { return RegionId(context.region_id()); }
  /// The rows of the keys that a request names, each once. The first becomes `row_key`. Suspends.
  Result<std::vector<Bytes>> Rows(const google::protobuf::RepeatedPtrField<std::string>& named);
  /// Whether the request may use these rows now: Traffic::Admit, but from replicas that will not serve it.
  Status Admit(Store& store, Traffic& traffic, Access access, std::span<const ByteView> row_keys);
};

}  // namespace orrery
