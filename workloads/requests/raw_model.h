#pragma once

#include <map>
#include <utility>
#include <vector>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "workloads/requests/model_call.h"

namespace orrery {

/// The raw methods of a store, on one ordered map for each column family. It has no clock: TTLs must outlast it. Does
/// not suspend.
class RawModel {
 public:
  /// `front`: the mode and keyspace that keys begin with in API V2; empty for V1.
  explicit RawModel(Bytes front = {}) : front_(std::move(front)) {}

  /// Requires: a raw method.
  Status Apply(StoreMethod method, const ModelCall& call);

  bool operator==(const RawModel&) const = default;

 private:
  struct Entry {
    Bytes value;
    uint64_t ttl_s = 0;

    bool operator==(const Entry&) const = default;
  };
  using Pairs = std::vector<std::pair<Bytes, Bytes>>;

  using Entries = std::map<Bytes, Entry>;

  Status Dispatch(StoreMethod method, const ModelCall& call);
  Status CheckKey(const Bytes& key) const;
  Status Store(const Bytes& key, const Bytes& value, uint64_t ttl_s);
  Status Erase(const Bytes& key);
  /// In the order of the scan. Backwards, the range is [end, start).
  Result<Pairs> PairsIn(const Bytes& start, const Bytes& end, bool reverse) const;

  Status Get(const kvrpcpb::RawGetRequest& request, kvrpcpb::RawGetResponse& response);
  Status BatchGet(const kvrpcpb::RawBatchGetRequest& request, kvrpcpb::RawBatchGetResponse& response);
  Status GetKeyTtl(const kvrpcpb::RawGetKeyTTLRequest& request, const kvrpcpb::RawGetKeyTTLResponse& seen,
                   kvrpcpb::RawGetKeyTTLResponse& response);
  Status Scan(const kvrpcpb::RawScanRequest& request, kvrpcpb::RawScanResponse& response);
  Status BatchScan(const kvrpcpb::RawBatchScanRequest& request, kvrpcpb::RawBatchScanResponse& response);
  Status Checksum(const kvrpcpb::RawChecksumRequest& request, kvrpcpb::RawChecksumResponse& response);
  Status Put(const kvrpcpb::RawPutRequest& request, kvrpcpb::RawPutResponse& response);
  Status BatchPut(const kvrpcpb::RawBatchPutRequest& request, kvrpcpb::RawBatchPutResponse& response);
  Status Delete(const kvrpcpb::RawDeleteRequest& request, kvrpcpb::RawDeleteResponse& response);
  Status BatchDelete(const kvrpcpb::RawBatchDeleteRequest& request, kvrpcpb::RawBatchDeleteResponse& response);
  Status DeleteRange(const kvrpcpb::RawDeleteRangeRequest& request, kvrpcpb::RawDeleteRangeResponse& response);
  Status CompareAndSwap(const kvrpcpb::RawCASRequest& request, kvrpcpb::RawCASResponse& response);
  Status Mutate(const kvrpcpb::PrewriteRequest& request, kvrpcpb::RawBatchPutResponse& response);

  Bytes front_;
  Entries entries_;  ///< Of `default`, or of the request's column family while it is applied.
  std::map<Bytes, Entries> others_ = {{"lock", {}}, {"write", {}}};
};

}  // namespace orrery
