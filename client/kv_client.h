#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "api/kv_api.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "client/kv_types.h"
#include "client/options.h"
#include "client/region_error.h"
#include "client/region_finder.h"
#include "client/request_sender.h"
#include "client/session.h"
#include "client/write_op.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/random.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/rpc/rpc_types.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// The raw key-value API of a cluster. Finds the region of each key and its leader, retries, and takes effect at most
/// once however often a write is sent. Many fibers may share one client; all public functions suspend.
///
/// | linearizable as a whole            | only for each region, or part of it                               |
/// |---|---|
/// | Get, GetTtl, Put, Delete,          | BatchGet, Scan, Checksum: regions are read one after the other;   |
/// | CompareAndSwap, PutTogether        | BatchPut, BatchDelete, DeleteRange: after an error, some keys may |
/// |                                    | be changed and others not                                         |
///
/// Values may have a time to live, in whole seconds. It counts from the newest time of the placement driver that the
/// region's leader knows. Once somebody has found a value expired, nobody finds it again.
///
/// Errors every call may return: kInvalidArgument and kTooLarge (nothing was sent), kTimeout (the deadline
/// passed; certainly no effect), kUnknownOutcome (writes only: the deadline passed after an attempt had reached a
/// store, or nobody remembers the write any more; it may have taken effect, may still, or never).
class KvClient {
 public:
  /// Requires: options.Validate().ok(). `runtime` and `rpc` outlive the client.
  KvClient(Runtime& runtime, RpcClient& rpc, ClientOptions options);
  ~KvClient();

  /// The value, or nullopt if the key is absent.
  Result<std::optional<Bytes>> Get(Bytes key, Deadline deadline);
  /// One answer for each key, in their order.
  Result<std::vector<std::optional<Bytes>>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline);
  Result<TimeToLive> GetTtl(Bytes key, Deadline deadline);

  /// `ttl_s`: seconds after which the key is absent again; 0: never.
  Status Put(Bytes key, Bytes value, Deadline deadline, uint64_t ttl_s = 0);
  Status Delete(Bytes key, Deadline deadline);

  struct SwapOutcome {
    bool swapped = false;
    std::optional<Bytes> current;  ///< What was there when it did not swap.
  };
  /// Sets the key to `desired` (nullopt: removes it) if its value is `expected` (nullopt: it is absent).
  Result<SwapOutcome> CompareAndSwap(Bytes key, std::optional<Bytes> expected, std::optional<Bytes> desired,
                                     Deadline deadline, uint64_t ttl_s = 0);
  /// All or nothing. Of several values for one key the last counts. kInvalidArgument if the keys lie in more than one
  /// region: use BatchPut, or a transaction.
  Status PutTogether(std::vector<KeyValue> pairs, Deadline deadline, uint64_t ttl_s = 0);
  /// Every pair for itself, those of one region mostly together. Any number.
  Status BatchPut(std::vector<KeyValue> pairs, Deadline deadline, uint64_t ttl_s = 0);
  Status BatchDelete(std::vector<Bytes> keys, Deadline deadline);
  /// Deletes all keys of [start, end); without `end` to the end of the key space. Each is deleted at some moment during
  /// the call: one that is written meanwhile may go or stay.
  Status DeleteRange(Bytes start, std::optional<Bytes> end, Deadline deadline);
  /// The same for a range of any size: `next_deadline` is called at the start and after each portion. It may suspend.
  /// `family` names a raw column family; empty is the default one.
  Status DeleteRangeInSteps(Bytes start, std::optional<Bytes> end, FunctionRef<Deadline()> next_deadline,
                            const std::string& family = {});

  /// \deprecated Use PutTogether, BatchDelete or a transaction.
  /// All or nothing, in order. kInvalidArgument if the keys lie in more than one region. Stores of release 00001bd
  /// refuse a batch that has both puts and deletes, with kVersionMismatch.
  Status Write(std::vector<Mutation> batch, Deadline deadline);
  /// \deprecated Use Put, Delete or CompareAndSwap: this takes a second round trip, for WriteResponse::index.
  Result<WriteResponse> Apply(WriteOp op, Deadline deadline);

  /// One page. It may be shorter than asked for, with `more` set, if stores are slow.
  Result<ScanResponse> Scan(ScanRequest request, Deadline deadline);
  /// How often a scan has gone on in another region, and thus with another snapshot. Does not suspend.
  uint64_t scan_continuations() const { return scan_continuations_; }
  /// A page of each range, one after the other.
  Result<std::vector<ScanResponse>> BatchScan(std::vector<ScanRequest> requests, Deadline deadline);
  Result<RangeChecksum> Checksum(Bytes start, std::optional<Bytes> end, Deadline deadline);
  /// The same for a range of any size: `next_deadline` is called before each region. It may suspend.
  Result<RangeChecksum> ChecksumInSteps(Bytes start, std::optional<Bytes> end, FunctionRef<Deadline()> next_deadline);

  /// Asks the leader of the first region something that changes nothing.
  Result<Bytes> Read(KvMethod method, const Bytes& request, Deadline deadline);
  /// Asks the leader of the first region for a change that is harmless to ask for twice.
  Status Change(KvMethod method, const Bytes& request, Deadline deadline);
  /// The same of the leader of the region that holds `row_key`; `request_for` writes the request to it.
  Status ChangeAt(const Bytes& row_key, KvMethod method, FunctionRef<Bytes(const Region&)> request_for,
                  Deadline deadline);
  /// The regions that hold the row keys of [begin, end), by key, as far as stores answer before the deadline.
  Result<std::vector<KnownRegion>> Regions(Bytes begin, Bytes end, Deadline deadline);
  /// How many of the first `keys` lie in one region, as far as this client knows. Requires: `keys` is not empty.
  Result<size_t> CountInFirstRegion(const std::vector<ByteView>& keys, Deadline deadline);

  /// For the first region, and where nobody is known yet.
  Router& router() { return sender_.regions().router(); }

 private:
  using Outcome = SendOutcome;

  Result<std::shared_ptr<Session>> AwaitRoom(const Bytes& row_key, Deadline deadline);

  // kv_data.cc: the raw methods of a store.

  /// A key as it is sent, and as regions are compared with it.
  Bytes Plain(ByteView user_key) const;
  Bytes RowOf(ByteView user_key) const;
  /// Whether a request fits a region, after whatever it has to say of it.
  using Fits = FunctionRef<bool(const Region&)>;
  template <class Request, class Response>
  Outcome Ask(const KeyPlace& place, StoreMethod method, Request& request, Response& response, Fits fits,
              Deadline deadline, Duration patience = Duration());
  template <class Request, class Response>
  Status ReadRows(const KeyPlace& place, StoreMethod method, Request& request, Response& response, Fits fits,
                  Deadline deadline, Duration patience = Duration());
  /// Under a name of its own. kEpochNotMatch: no region holds all of the rows.
  template <class Request, class Response>
  Status WriteRows(const std::vector<Bytes>& rows, StoreMethod method, Request& request, Response& response, Fits fits,
                   Deadline deadline, Duration patience = {});
  /// Of the region that holds `row_key`; zero if its leader does not answer.
  LogIndex AppliedIndexAt(const Bytes& row_key, Deadline deadline);
  Status EndOfWrite(const std::shared_ptr<Session>& session, const Outcome& outcome);

  struct BatchRow {
    Bytes row_key;
    Bytes key;    ///< As it is sent.
    Bytes value;  ///< Empty for a deletion.
  };
  Status WriteEach(std::vector<BatchRow> rows, StoreMethod method, uint64_t ttl_s, Deadline deadline);
  /// After an error `in_doubt` says whether some of it may have taken effect.
  Status WritePortion(std::vector<BatchRow> rows, StoreMethod method, uint64_t ttl_s, Deadline deadline,
                      bool& in_doubt);
  Result<std::vector<BatchRow>> CutPiece(std::vector<BatchRow>& rows, uint64_t& version, Deadline deadline);
  Outcome WritePiece(const WriteId& id, uint64_t cut_at_version, const std::vector<BatchRow>& rows, StoreMethod method,
                     uint64_t ttl_s, Deadline deadline);

  Runtime& runtime_;
  Random random_;  ///< Of this client alone: others in the process must not come to the same sessions.
  RequestSender sender_;
  std::shared_ptr<Session> session_;  ///< Writes under way keep the one they began with.
  WaitQueue room_{"session window"};  ///< Writes that wait for an earlier one's answer.
  uint64_t sessions_ = 0;
  uint64_t scan_continuations_ = 0;
  Duration scan_patience_{};  ///< Twice what the last page took, so that the next one is not given up sooner.
};

}  // namespace orrery
