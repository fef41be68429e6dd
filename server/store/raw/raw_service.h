#pragma once

#include <vector>

#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "raft/kv/region_writes.h"
#include "runtime/rpc/rpc_server.h"
#include "server/store/raw/raw_keys.h"
#include "server/store/raw/raw_reader.h"

namespace orrery {

/// Raw data: the raw methods of tikvpb.Tikv. All reads are linearizable and need the region's leader. Owned by the
/// node.
///
/// A write takes effect at most once per name; one without a name as often as it arrives. Everything that one request
/// writes takes effect at once, but for RawDeleteRange, which deletes in portions: each key for itself is deleted at
/// some moment between request and answer. Puts and deletes are ordered with compare-and-swaps, whether or not the
/// request asks for it (`for_cas`).
///
/// Values may expire: a time to live counts in seconds, from the newest time of the placement driver that the leader
/// knows. Nobody reads a value after somebody found it expired.
///
/// Writes and point reads that memory answers need no fiber.
class RawService {
 public:
  /// All that `parts` names outlives it.
  explicit RawService(const RawReader::Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Callers of the methods below show it their requests. May be null.
  RequestObserver* observer() const { return parts_.controls.observer; }

  void RawGet(const CallContext& call, const kvrpcpb::RawGetRequest& request, Reply<kvrpcpb::RawGetResponse> reply);
  void RawBatchGet(const CallContext& call, const kvrpcpb::RawBatchGetRequest& request,
                   Reply<kvrpcpb::RawBatchGetResponse> reply);
  /// `ttl` 0: it never expires.
  void RawGetKeyTtl(const CallContext& call, const kvrpcpb::RawGetKeyTTLRequest& request,
                    Reply<kvrpcpb::RawGetKeyTTLResponse> reply);
  void RawPut(const CallContext& call, const kvrpcpb::RawPutRequest& request, Reply<kvrpcpb::RawPutResponse> reply);
  /// `ttls`: none, one for all pairs, or one for each.
  void RawBatchPut(const CallContext& call, const kvrpcpb::RawBatchPutRequest& request,
                   Reply<kvrpcpb::RawBatchPutResponse> reply);
  void RawDelete(const CallContext& call, const kvrpcpb::RawDeleteRequest& request,
                 Reply<kvrpcpb::RawDeleteResponse> reply);
  void RawBatchDelete(const CallContext& call, const kvrpcpb::RawBatchDeleteRequest& request,
                      Reply<kvrpcpb::RawBatchDeleteResponse> reply);
  /// Puts and deletes in order, all or nothing. Reads only `context` and `mutations` of the message.
  void RawMutate(const CallContext& call, const kvrpcpb::PrewriteRequest& request,
                 Reply<kvrpcpb::RawBatchPutResponse> reply);
  void RawCompareAndSwap(const CallContext& call, const kvrpcpb::RawCASRequest& request,
                         Reply<kvrpcpb::RawCASResponse> reply);
  void RawScan(const CallContext& call, const kvrpcpb::RawScanRequest& request, Reply<kvrpcpb::RawScanResponse> reply);
  void RawBatchScan(const CallContext& call, const kvrpcpb::RawBatchScanRequest& request,
                    Reply<kvrpcpb::RawBatchScanResponse> reply);
  void RawDeleteRange(const CallContext& call, const kvrpcpb::RawDeleteRangeRequest& request,
                      Reply<kvrpcpb::RawDeleteRangeResponse> reply);
  /// A PairChecksum of the column family `default`, with keys that lack mode and keyspace.
  void RawChecksum(const CallContext& call, const kvrpcpb::RawChecksumRequest& request,
                   Reply<kvrpcpb::RawChecksumResponse> reply);

 private:
  /// What is left to know of a request when it is answered.
  struct Origin {
    explicit Origin(const kvrpcpb::Context& context) : region(context.region_id()), keys(context) {}
    RegionId region;
    RawKeys keys;
  };

  /// Of the request's column family. kInvalidArgument: there is no such family, or not yet.
  template <class Request>
  Result<RawKeys> KeysOf(const Request& request) const;
  Result<RegionWrites*> Writes(const kvrpcpb::Context& context);
  /// Requires: rows, of which `about` is the first.
  Status AdmitWrite(const kvrpcpb::Context& context, const std::vector<RowChange>& rows, Bytes& about);
  /// A write from its admission to its answer.
  struct Admitted {
    Admission::Ticket ticket;
    Instant began;
    Status refusal;  ///< Not ok: it is only logged as refused, with RegionWrites::Refuse.
  };
  /// Requires: this store leads the region. Errors of SpaceWatch::CheckWrite and Admission::Admit.
  Result<Admitted> AdmitBytes(const kvrpcpb::Context& context, size_t bytes, bool adds_data);
  /// The write's result for its client. `cut_at_version` as in kvrpcpb::WriteName.
  Status Conclude(const Admitted& write, RegionId region, uint64_t cut_at_version, const Result<WriteOutcome>& outcome);
  /// Changes the rows, whose values are the client's. `ttls` as in RawBatchPutRequest. Requires: rows, or an error.
  template <class Response, class Ttls>
  void Write(const CallContext& call, const kvrpcpb::Context& context, Result<std::vector<RowChange>> rows,
             const Ttls& ttls, Reply<Response> reply);
  /// Whether it was written by an earlier request of the same name. Suspends.
  Result<bool> AwaitWrite(const CallContext& call, const kvrpcpb::Context& context, std::vector<RowChange> rows);

  /// Puts an error where the answer has a place for it. `row_key`: what the request was about.
  template <class Response>
  Response Refusal(const Origin& origin, const Status& status, ByteView row_key) const;

  /// Fills `response`, or says why not; `first_row` is what the request is about once that is clear. Suspends.
  template <class Request, class Response>
  using Body = Status (RawService::*)(const CallContext&, const Request&, Bytes& first_row, Response&);
  template <class Request, class Response>
  void InFiber(const char* name, const CallContext& call, const Request& request, Reply<Response> reply,
               Body<Request, Response> body);
  Status GetAll(const CallContext& call, const kvrpcpb::RawBatchGetRequest& request, Bytes& first_row,
                kvrpcpb::RawBatchGetResponse& response);
  Status Scan(const CallContext& call, const kvrpcpb::RawScanRequest& request, Bytes& first_row,
              kvrpcpb::RawScanResponse& response);
  Status ScanAll(const CallContext& call, const kvrpcpb::RawBatchScanRequest& request, Bytes& first_row,
                 kvrpcpb::RawBatchScanResponse& response);
  Status DeleteRange(const CallContext& call, const kvrpcpb::RawDeleteRangeRequest& request, Bytes& first_row,
                     kvrpcpb::RawDeleteRangeResponse& response);
  Status Checksum(const CallContext& call, const kvrpcpb::RawChecksumRequest& request, Bytes& first_row,
                  kvrpcpb::RawChecksumResponse& response);

  RawReader::Parts parts_;
  RawReader reader_;
  uint64_t fibers_begun_ = 0;
};

}  // namespace orrery
