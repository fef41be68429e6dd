#pragma once

#include "api/fence.h"
#include "api/proto/backuppb.pb.h"
#include "api/service.h"
#include "runtime/fiber/task_group.h"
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

/// A store's part in backup, restore and import (api/proto/backuppb.proto). Each request has a fiber. Owned by the
/// node; what it is given outlives it.
class BackupService {
 public:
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
  /// Fills in the response, or says why it could not. Suspends.
  template <class Request, class Response>
  using Handler = Status (BackupService::*)(const Request&, Deadline, Response&);
  template <class Request, class Response, Handler<Request, Response> kHandler>
  void Serve(const CallContext& call, const Request& request, Reply<Response> reply);
  template <class Response>
  void Refuse(const kvrpcpb::Context& context, const Status& status, Response& response);

  // backup_reads.cc
  Status Export(const backuppb::ExportRequest& request, Deadline deadline, backuppb::ExportResponse& response);
  Status ExportRaw(const backuppb::ExportRequest& request, Deadline deadline, backuppb::ExportResponse& response);
  Status Pin(const backuppb::PinRequest& request, Deadline deadline, backuppb::PinResponse& response);
  Status ConfirmPin(const backuppb::PinRequest& request, Deadline deadline);
  Status HoldPins(const backuppb::HoldPinsRequest& request, Deadline deadline, backuppb::HoldPinsResponse& response);
  /// A state that includes all that was acknowledged before the call. Suspends.
  Result<RawPin> ReadPresent(const kvrpcpb::Context& context, Deadline deadline);

  // backup_writes.cc
  Status ChangeFence(const backuppb::FenceRequest& request, Deadline deadline, backuppb::FenceResponse& response);
  Status Ingest(const backuppb::IngestRequest& request, Deadline deadline, backuppb::IngestResponse& response);
  Status FindOccupied(const backuppb::FencedStepRequest& request, Deadline deadline,
                      backuppb::FencedStepResponse& response);
  Status EraseIngested(const backuppb::FencedStepRequest& request, Deadline deadline,
                       backuppb::FencedStepResponse& response);
  Result<txn::Turn> BeginTurn(const kvrpcpb::Context& context, Deadline deadline);

  /// The part of [begin, end) that lies in `region`. kInvalidArgument unless the keys are all raw or all transactional;
  /// kEpochNotMatch unless the region holds `begin`.
  static Result<KeySpan> Clip(const Region& region, const Bytes& begin, const Bytes& end);
  static bool IsRaw(ByteView row_key);

  Parts parts_;
  RawPins pins_;
  uint64_t served_ = 0;  ///< Names fibers.
  TaskGroup requests_;
  TaskGroup region_requests_;
};

}  // namespace orrery
