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

/// The state of one transactional request while its handler runs, which fills in the response or returns an error.
struct TxnCall {
  const kvrpcpb::Context& context;
  Deadline deadline;
  TxnKeys keys;
  Bytes row_key;  ///< The request's first row, for which a routing error names the region.
  std::shared_ptr<const Rights> limits = nullptr;  ///< The caller's rights; null if it may do everything.
  size_t answer_bytes_max = SIZE_MAX;              ///< The largest response that the caller's protocol can carry.
  /// The rows and bytes that a read has scanned. A read that exceeds any limit other than its deadline returns
  /// kTooLarge, and its region may then be split.
  ReadProgress read = {};

  bool MayWrite(ByteView row) const;
  RegionId region() const { return RegionId(context.region_id()); }
  /// Converts the keys of a request to row keys, without duplicates, and sets `row_key` to the first. Suspends.
  Result<std::vector<Bytes>> Rows(const google::protobuf::RepeatedPtrField<std::string>& named);
  /// Applies the limits on hot keys (Traffic::Admit) to these rows. A replica that will not serve them returns Ok.
  Status Admit(Store& store, Traffic& traffic, Access access, std::span<const ByteView> row_keys);
};

}  // namespace orrery
