#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "workloads/requests/model_call.h"

namespace orrery {

/// Bounds on the time that the store knew while it served a request, in milliseconds since 1970.
struct RequestTime {
  uint64_t earliest_ms = 0;
  uint64_t latest_ms = 0;
  uint64_t reached_ms = 0;  ///< As `earliest_ms`, but 0 if the store may have known no time.
};

/// A reference model of a store's raw methods, with one ordered map for each column family. Does not suspend.
class RawModel {
 public:
  /// `front`: the mode and keyspace that keys begin with in API V2; empty for V1.
  explicit RawModel(Bytes front = {}) : front_(std::move(front)) {}

  /// Without a `time`, TTLs must outlast the model. Requires: a raw method.
  Status Apply(StoreMethod method, const ModelCall& call, std::optional<RequestTime> time = std::nullopt);
  /// Removes the keys that must have expired when a request is served.
  void RemoveExpired(const RequestTime& time);
  /// For each key that may have expired by then, this model without it.
  std::vector<RawModel> AfterOneExpiry(const RequestTime& time) const;

  bool operator==(const RawModel& other) const { return entries_ == other.entries_ && others_ == other.others_; }

 private:
  struct Entry {
    Bytes value;
    uint64_t ttl_s = 0;
    /// Bounds on when it expires, in seconds since 1970; 0 if it does not, or if the time is not known.
    uint64_t earliest_s = 0;
    uint64_t latest_s = 0;

    bool operator==(const Entry&) const = default;
  };
  using Pairs = std::vector<std::pair<Bytes, Bytes>>;

  using Entries = std::map<Bytes, Entry>;

  Status Dispatch(StoreMethod method, const ModelCall& call);
  Status CheckKey(const Bytes& key) const;
  Status Store(const Bytes& key, const Bytes& value, uint64_t ttl_s);
  Status Erase(const Bytes& key);
  /// Checks the size of a batch that has grown by one row.
  Status CheckBatch(const Bytes& key, const Bytes& value, int rows, size_t& bytes) const;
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
  std::optional<RequestTime> time_;  ///< Of the request that is being applied.
  Entries entries_;                  ///< Of `default`, or of the request's column family while it is applied.
  std::map<Bytes, Entries> others_ = {{"lock", {}}, {"write", {}}};
};

}  // namespace orrery
