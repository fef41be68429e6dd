#include "server/store/txn/txn_service.h"

#include <type_traits>

#include "api/protocol/rpc_door.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "server/store/traffic/traffic.h"
#include "server/store/txn/bad_request.h"

namespace orrery {
namespace {

constexpr ErrorSite kRequestErrors("error.txn.request",
                                   {StatusCode::kBusy, StatusCode::kUnavailable, StatusCode::kNotLeader});
constexpr ErrorSite kRequestOutcomeErrors("error.txn.request_outcome", {StatusCode::kUnknownOutcome});

/// Nobody waits longer, whatever he says.
constexpr TunableDuration kPatienceMax("timeout.server.txn.request", minutes(5), milliseconds(5));

/// Reads at RCCheckTS must fail on newer versions. Served as plain reads, they would return stale rows.
template <class Request>
Status CheckIsolationLevel(const Request& request) {
  constexpr bool kReads = std::is_same_v<Request, coprocessor::Request> || requires {
    request.version();
  };
  const kvrpcpb::IsolationLevel level = request.context().isolation_level();
  if (!kReads || level == kvrpcpb::SI || level == kvrpcpb::RC) return Status::Ok();
  const std::string name = level == kvrpcpb::RCCheckTS ? "RCCheckTS" : std::to_string(level);
  return Status(StatusCode::kInvalidArgument, "isolation level " + name + " is not supported: use SI or RC");
}

}  // namespace

TxnService::TxnService(const Parts& parts)
    : runtime_(parts.runtime),
      access_(parts.access),
      settle_lock_(parts.settle_lock),
      store_(parts.store),
      traffic_(parts.traffic),
      controls_(parts.controls),
      leaders_(parts.leaders),
      deadlocks_(parts.runtime, parts.waits),
      commands_(parts.runtime, parts.leaders, deadlocks_),
      given_(parts.runtime, parts.time, parts.get_timestamp),
      reads_(runtime_, store_, leaders_, given_, traffic_, parts.rpc, parts.read_bytes_max),
      inspection_(reads_, leaders_, given_, parts.time),
      deletion_(runtime_, store_, leaders_, parts.serves_feeds),
      requests_max_(parts.requests_max),
      reserve_(parts.requests_max),
      requests_(parts.runtime.domain, "transactional requests", SIZE_MAX) {}

template <class Part, class Argument, class Request, class Response>
void TxnService::Serve(const char* name, Handler<Part, Argument, Response> handler, const CallContext& call,
                       const Request& request, Reply<Response> reply) {
  struct Work {
    Request request;
    Reply<Response> reply;
    std::shared_ptr<const Rights> limits;
    size_t answer_bytes_max;
    std::optional<uint64_t> reserved_as = {};
  };
  const Instant now = runtime_.clock.Now();
  Deadline deadline = call.deadline.Earlier(Deadline::After(now, kPatienceMax.Get()));
  if (const uint64_t limit_ms = request.context().max_execution_duration_ms(); limit_ms != 0) {
    deadline = deadline.Earlier(Deadline::After(now, milliseconds(std::min<uint64_t>(limit_ms, 1 << 20))));
  }
  reply = Observed(controls_.observer, name, request, std::move(reply));
  auto work = std::make_shared<Work>(Work{.request = request,
                                          .reply = std::move(reply),
                                          .limits = LimitsOf(call),
                                          .answer_bytes_max = call.answer_bytes_max});
  bool has_room = requests_.count() < requests_max_ + reserve_.taken();
  if (!has_room) {
    // A user's request may wait for the same method, which a store then calls without limits (foreign_locks.cc).
    const uint64_t kind = Hash64(name, work->limits == nullptr ? 0 : 1);
    has_room = reserve_.HasRoom(kind);
    if (has_room) reserve_.Take(work->reserved_as.emplace(kind));
  }
  const bool spawned =
      has_room && requests_.TrySpawn(FiberName(name, ++served_), [this, name, handler, deadline, work] {
        const StageTimes stages(runtime_.scheduler);
        TxnCall at_work{.context = work->request.context(),
                        .deadline = deadline,
                        .keys = TxnKeys::Of(work->request.context()),
                        .row_key = {},
                        .limits = std::move(work->limits),
                        .answer_bytes_max = work->answer_bytes_max};
        Response response;
        Status status = CheckIsolationLevel(work->request);
        const uint64_t kind = Hash64(name);
        if (status.ok()) status = kRequestErrors.Draw(kind);
        if (status.ok()) status = (part<Part>().*handler)(at_work, work->request, response);
        if (status.ok()) status = kRequestOutcomeErrors.Draw(kind);
        if (!status.ok()) Refuse(at_work, status, response);
        if (at_work.read.rows > 0) {
          const Status again = controls_.split_for_read(at_work.read, status.code(), deadline);
          if (!again.ok()) Refuse(at_work, again, response);
        }
        if (controls_.slow_log.IsSlow(stages.total())) {
          controls_.slow_log.Write(fmt::format("{} in region {}", name, at_work.region().value()), stages.total(),
                                   stages.ToString());
        }
        if (work->reserved_as) reserve_.GiveBack(*work->reserved_as);
        work->reply(std::move(response));
      });
  if (spawned) return;
  Response response;
  errorpb::Error& busy = *response.mutable_region_error();
  busy.set_message("too many concurrent transactional requests");
  busy.mutable_server_is_busy()->set_reason(busy.message());
  work->reply(response);
}

template <class Response>
void TxnService::Refuse(const TxnCall& call, Status status, Response& response) {
  if constexpr (std::is_same_v<Response, coprocessor::Response>) {
    // This is an error of SQL's, which the response may hold already. After a region error SQL servers would ask again.
    if (status.code() == StatusCode::kTooLarge) {
      if (!response.other_error().empty()) return;
      status = Status(StatusCode::kInvalidArgument, "[types:1038]" + std::string(status.message()));
    }
  }
  response = Response();  // Unlike Clear, this frees its rows, and a wait for a split may follow.
  // Only a batch of keys can be repeated in parts.
  constexpr bool kScans =
      std::is_same_v<Response, kvrpcpb::ScanResponse> || std::is_same_v<Response, kvrpcpb::ScanLockResponse>;
  if (status.code() == StatusCode::kInvalidArgument || (kScans && status.code() == StatusCode::kTooLarge))
    return TellBadRequest(std::string(status.message()), response);
  errorpb::Error& error = *response.mutable_region_error();
  if (status.code() == StatusCode::kUnknownOutcome) {
    ORRERY_PROBE(runtime_.probes, "server.txn.answer_lost");
    error.set_message(status.ToString());
    error.mutable_stale_command();
    return;
  }
  if (!IsRegionError(status.code())) {
    // What is stored cannot be read: this store must not lead.
    runtime_.process.Exit(status.Wrap("a transactional request"));
    error.set_message("the store is stopping");
    error.mutable_stale_command();
    return;
  }
  error = RegionErrorOf(store_, call.region(), status, call.row_key);
  traffic_.Explain(call.row_key, error);
}

Status TxnCall::Admit(Store& store, Traffic& traffic, Access access, std::span<const ByteView> row_keys) {
  const Peer* const peer = store.Find(region());
  const bool serves = peer != nullptr && (peer->is_leader() || context.replica_read());
  return serves ? traffic.Admit(region(), access, row_keys, row_key) : Status::Ok();
}

Result<Admission::Ticket> TxnService::AdmitBytes(const TxnCall& call, const std::vector<txn::KeyMutation>& mutations) {
  const Peer* const peer = store_.Find(call.region());
  if (peer == nullptr || !peer->is_leader()) return Admission::Ticket();
  size_t bytes = 0;
  bool adds_data = false;
  for (const txn::KeyMutation& mutation : mutations) {
    bytes += mutation.row_key.size() + mutation.value.size();
    adds_data |= mutation.kind == txn::KeyMutation::Kind::kPut || mutation.kind == txn::KeyMutation::Kind::kInsert;
  }
  adds_data &= call.context.disk_full_opt() == kvrpcpb::NotAllowedOnFull;
  ORRERY_RETURN_IF_ERROR(controls_.space.CheckWrite(*peer, adds_data));
  return controls_.admission.Admit(call.region(), bytes);
}

Result<RegionSnapshot> TxnService::ReadRange(const kvrpcpb::Context& context, Timestamp at, const KeySpan& range,
                                             uint64_t job, Deadline deadline) {
  const TxnCall call{.context = context, .deadline = deadline, .keys = {}, .row_key = range.begin};
  ORRERY_RETURN_IF_ERROR(CheckGiven(call, at.value(), "the version to read"));
  ORRERY_ASSIGN_OR_RETURN(RegionSnapshot snapshot, reads_.AwaitState(call, at, {range}));
  ORRERY_RETURN_IF_ERROR(snapshot.CheckOpen(range.begin, range.end, job));
  return snapshot;
}

void TxnService::RegisterAt(RpcServer& server) {
#define ORRERY_REGISTER_METHOD(name, number, ...) ServeOverRpc(server, StoreMethod::number, *this, &TxnService::name);
  ORRERY_TXN_METHODS(ORRERY_REGISTER_METHOD, ORRERY_REGISTER_METHOD)
#undef ORRERY_REGISTER_METHOD
}

void TxnService::GetSoon(const CallContext& call, const kvrpcpb::GetRequest& request,
                         Reply<kvrpcpb::GetResponse> reply) {
  if (kvrpcpb::GetResponse response; reads_.TryGet(request, response)) {
    return Observed(controls_.observer, "KvGet", request, std::move(reply))(std::move(response));
  }
  Serve("KvGet", &TxnReads::Get, call, request, std::move(reply));
}

#define ORRERY_DEFINE_METHOD(name, number, handler, Request, Response, ...)                       \
  void TxnService::name(const CallContext& call, const Request& request, Reply<Response> reply) { \
    Serve(#name, &handler, call, request, std::move(reply));                                      \
  }
ORRERY_TXN_METHODS(ORRERY_DEFINE_METHOD, ORRERY_DEFINE_METHOD)
#undef ORRERY_DEFINE_METHOD

}  // namespace orrery
