#pragma once

#include "api/fence.h"
#include "api/proto/backuppb.pb.h"
#include "api/service.h"
#include "runtime/fiber/task_group.h"
#include "server/store/backup/fill_sessions.h"
#include "server/store/backup/raw_pins.h"
#include "server/store/request_controls.h"

namespace orrery {

class KnownTime;
class RawStore;
class RpcServer;
class Store;
class TxnService;
class VersionGate;
namespace txn {
class Leaders;
class Turn;
}  // namespace txn

/// Serves a store's backup, restore and import requests (api/proto/backuppb.proto), one fiber each. Owned by the node.
class BackupService {
 public:
  /// The service's dependencies, which must outlive it.
  struct Parts {
    Runtime& runtime;
    Store& store;
    RawStore& raw;
    txn::Leaders& leaders;
    TxnService& transactions;
    const KnownTime& time;
    RequestControls controls;
    const VersionGate& gate;
  };

  explicit BackupService(Parts parts);

  void RegisterAt(RpcServer& server);

 private:
  /// A request handler, which fills in the response or returns an error. It may suspend.
  template <class Request, class Response>
  using Handler = Status (BackupService::*)(const Request&, Deadline, Response&);
  template <class Request, class Response, Handler<Request, Response> kHandler>
  void Serve(const CallContext& call, const Request& request, Reply<Response> reply);
  template <class Response>
  void Refuse(const kvrpcpb::Context& context, const Status& status, Response& response);

  // The handlers in backup_reads.cc.
  Status Export(const backuppb::ExportRequest& request, Deadline deadline, backuppb::ExportResponse& response);
  Status ExportRaw(const backuppb::ExportRequest& request, Deadline deadline, backuppb::ExportResponse& response);
  Status Pin(const backuppb::PinRequest& request, Deadline deadline, backuppb::PinResponse& response);
  Status ConfirmPin(const backuppb::PinRequest& request, Deadline deadline);
  Status HoldPins(const backuppb::HoldPinsRequest& request, Deadline deadline, backuppb::HoldPinsResponse& response);
  /// Returns a snapshot of the region that includes every write acknowledged before the call. Suspends.
  Result<RawPin> ReadPresent(const kvrpcpb::Context& context, Deadline deadline);

  // The handlers in backup_writes.cc.
  Status ChangeFence(const backuppb::FenceRequest& request, Deadline deadline, backuppb::FenceResponse& response);
  Status Ingest(const backuppb::IngestRequest& request, Deadline deadline, backuppb::IngestResponse& response);
  Status FindOccupied(const backuppb::FencedStepRequest& request, Deadline deadline,
                      backuppb::FencedStepResponse& response);
  Status EraseIngested(const backuppb::FencedStepRequest& request, Deadline deadline,
                       backuppb::FencedStepResponse& response);
  Result<txn::Turn> BeginTurn(const kvrpcpb::Context& context, Deadline deadline);

  /// Returns the part of [begin, end) that lies in `region`. Fails with kInvalidArgument unless the range is non-empty
  /// and entirely raw or entirely transactional, and with kEpochNotMatch unless the region holds `begin`.
  static Result<KeySpan> Clip(const Region& region, const Bytes& begin, const Bytes& end);
  static bool IsRaw(ByteView row_key);

  Parts parts_;
  RawPins pins_;
  FillSessions fills_{parts_.store, parts_.leaders};
  uint64_t served_ = 0;  ///< The number of requests so far, which numbers their fibers.
  TaskGroup requests_;
  TaskGroup region_requests_;
};

}  // namespace orrery
