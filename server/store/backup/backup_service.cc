#include "server/store/backup/backup_service.h"

#include "api/keys/keys.h"
#include "api/protocol/rpc_door.h"
#include "raft/region/store/store.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

/// An export holds up to a page and one value, so this bounds the service's memory.
constexpr size_t kBackupRequestsMax = 64;
/// Pins and fences carry no rows, and come for all regions at once.
constexpr size_t kRegionRequestsMax = 4096;
constexpr TunableDuration kBackupRequestTimeoutMax("timeout.server.backup.request", minutes(2), milliseconds(2));

}  // namespace

BackupService::BackupService(Parts parts)
    : parts_(parts),
      pins_(parts_.runtime),
      requests_(parts_.runtime.domain, "backup requests", kBackupRequestsMax),
      region_requests_(parts_.runtime.domain, "backup pins and fences", kRegionRequestsMax) {}

template <class Response>
void BackupService::Refuse(const kvrpcpb::Context& context, const Status& status, Response& response) {
  response.Clear();
  const StatusCode code = status.code();
  const bool is_unreadable = code == StatusCode::kCorruption || code == StatusCode::kIoError;
  // What is stored cannot be read: this store must not lead.
  if (is_unreadable) parts_.runtime.process.Exit(status.Wrap("a backup request"));
  if (is_unreadable || code == StatusCode::kUnknownOutcome || code == StatusCode::kCancelled) {
    response.mutable_region_error()->set_message(status.ToString());
    response.mutable_region_error()->mutable_stale_command();
  } else if (IsRetryable(code) || code == StatusCode::kNoSpace) {
    const RegionId region(context.region_id());
    const Peer* const peer = parts_.store.Find(region);
    const Bytes about = peer != nullptr && peer->initialised() ? peer->region().begin : Bytes();
    *response.mutable_region_error() = RegionErrorOf(parts_.store, region, status, about);
  } else {
    response.mutable_failure()->set_code(static_cast<uint32_t>(code));
    response.mutable_failure()->set_message(std::string(status.message()));
  }
}

template <class Request, class Response, BackupService::Handler<Request, Response> kHandler>
void BackupService::Serve(const CallContext& call, const Request& request, Reply<Response> reply) {
  struct Work {
    Request request;
    Reply<Response> reply;
  };
  const Deadline deadline =
      call.deadline.Earlier(Deadline::After(parts_.runtime.clock.Now(), kBackupRequestTimeoutMax.Get()));
  auto work = std::make_shared<Work>(Work{.request = request, .reply = std::move(reply)});
  constexpr bool kCarriesNoRows =
      std::is_same_v<Request, backuppb::PinRequest> || std::is_same_v<Request, backuppb::FenceRequest>;
  TaskGroup& group = kCarriesNoRows ? region_requests_ : requests_;
  const bool spawned = group.TrySpawn(FiberName("backup request", ++served_), [this, deadline, work] {
    Response response;
    const Status status = (this->*kHandler)(work->request, deadline, response);
    if (!status.ok()) Refuse(work->request.context(), status, response);
    work->reply(std::move(response));
  });
  if (spawned) return;
  Response response;
  Refuse(request.context(), Status(StatusCode::kBusy, "too many concurrent backup requests"), response);
  work->reply(std::move(response));
}

void BackupService::RegisterAt(RpcServer& server) {
  namespace pb = backuppb;
  using Self = BackupService;
  const auto serve = [&](StoreMethod method, auto call) { ServeOverRpc(server, method, *this, call); };
  serve(StoreMethod::kExport, &Self::Serve<pb::ExportRequest, pb::ExportResponse, &Self::Export>);
  serve(StoreMethod::kPin, &Self::Serve<pb::PinRequest, pb::PinResponse, &Self::Pin>);
  serve(StoreMethod::kHoldPins, &Self::Serve<pb::HoldPinsRequest, pb::HoldPinsResponse, &Self::HoldPins>);
  serve(StoreMethod::kFence, &Self::Serve<pb::FenceRequest, pb::FenceResponse, &Self::ChangeFence>);
  serve(StoreMethod::kIngest, &Self::Serve<pb::IngestRequest, pb::IngestResponse, &Self::Ingest>);
  serve(StoreMethod::kFindOccupied, &Self::Serve<pb::FencedStepRequest, pb::FencedStepResponse, &Self::FindOccupied>);
  serve(StoreMethod::kEraseIngested, &Self::Serve<pb::FencedStepRequest, pb::FencedStepResponse, &Self::EraseIngested>);
}

bool BackupService::IsRaw(ByteView row_key) {
  return row_key.starts_with(static_cast<char>(KeyMode::kRaw));
}

Result<KeySpan> BackupService::Clip(const Region& region, const Bytes& begin, const Bytes& end) {
  const bool has_mode = IsRaw(begin) || begin.starts_with(static_cast<char>(KeyMode::kTransactional));
  if (!has_mode || end <= begin || end > Bytes(1, static_cast<char>(begin.front() + 1))) {
    return Status(StatusCode::kInvalidArgument, "the range is empty, or its bounds have different key modes");
  }
  if (!IsRaw(begin) && (txn::LiesAmongVersions(begin) || txn::LiesAmongVersions(end))) {
    return Status(StatusCode::kInvalidArgument, "a bound of the range falls between two versions of a key");
  }
  if (!region.Contains(begin)) return Status(StatusCode::kEpochNotMatch, ToString(region) + " does not hold the key");
  return KeySpan{.begin = begin, .end = region.end.empty() ? end : std::min(end, region.end)};
}

}  // namespace orrery
