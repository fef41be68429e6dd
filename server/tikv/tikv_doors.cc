#include "server/tikv/tikv_doors.h"

#include "api/protocol/grpc/grpc_services.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/page_access.h"
#include "server/tikv/declared_methods.h"
#include "server/tikv/guarded_methods.h"
#include "server/tikv/resource_groups.h"
#include "server/tikv/store_methods.h"
#include "server/tikv/tinykv_methods.h"

namespace orrery {
namespace {

/// No question to the placement driver is larger.
constexpr size_t kPdMessageBytesMax = size_t{8} << 20;

}  // namespace

TikvDoors::TikvDoors(const Parts& parts)
    : parts_(parts),
      forwarder_({.runtime = parts.runtime,
                  .config = parts.config,
                  .store = parts.store,
                  .links = parts.links,
                  .rpc = parts.rpc,
                  .server = parts.server}),
      splitter_(parts.runtime, parts.store, parts.pd),
      gc_(parts.runtime, parts.pd),
      commands_(StoreCommands::Parts{.raw = parts.raw,
                                     .transactions = parts.transactions,
                                     .splitter = splitter_,
                                     .gc = gc_,
                                     .store = parts.config.store,
                                     .requests = parts.requests,
                                     .clock = parts.runtime.clock,
                                     .access = parts.access}),
      batches_({.runtime = parts.runtime,
                .store = parts.config.store,
                .rpc = parts.rpc,
                .pd = parts.pd,
                .access = parts.access}),
      watches_({.runtime = parts.runtime,
                .cluster = parts.config.cluster,
                .store = parts.config.store,
                .rpc = parts.rpc,
                .pd = parts.pd,
                .access = parts.access}) {
  AddStoreMethods(commands_, store_methods_);
  AddTinyKvMethods(commands_, store_methods_);
}

Status TikvDoors::OpenDoor(const char* name, GrpcMethods& methods, GrpcDoorOptions options) {
  options.connection.requests = &parts_.requests;
  options.connection.held_bytes_max = parts_.config.options.buffer_bytes_max;
  forwarder_.Add(name, methods);
  // Any store or member serves these, so they are never forwarded.
  if (&methods == &store_methods_) {
    watches_.AddMethods(methods);
    batches_.AddMethods(methods);
  } else {
    etcd_->AddMethods(methods);
    AddResourceGroupMethods(methods);
  }
  AddHealth(methods, stopping_);
  Scheduler::CallOnMainStack([&] {
    for (const std::string& path : methods.Paths()) DeclarationOf(path);
  });
  AddReflection(methods);
  // Last, so that it covers every method.
  if (parts_.access != nullptr) Scheduler::CallOnMainStack([&] { GuardMethods(*parts_.access, methods); });
  const std::string& address = parts_.config.doors.at(name);
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<GrpcDoor> door,
                          GrpcDoor::Open(parts_.runtime, address, methods, std::move(options)));
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "node", "serving TiKV clients as {} at {}", name, door->address());
  doors_.push_back(std::move(door));
  return Status::Ok();
}

Status TikvDoors::Open() {
  const Doors& wanted = parts_.config.doors;
  if (wanted.contains(kTikvDoor)) ORRERY_RETURN_IF_ERROR(OpenDoor(kTikvDoor, store_methods_, {}));
  for (const TikvApi api : {TikvApi::kTransactional, TikvApi::kRaw, TikvApi::kV2}) {
    const char* name = PdDoorOf(api);
    if (!wanted.contains(name)) continue;
    if (parts_.pd_leader == nullptr) {
      return Status(StatusCode::kInvalidArgument,
                    wanted.at(name) + " is a placement driver address, but no store has the role \"pd\"");
    }
    if (!etcd_) {
      etcd_.emplace(EtcdMember::Parts{.runtime = parts_.runtime,
                                      .cluster = parts_.config.cluster,
                                      .self = parts_.config.store,
                                      .store = parts_.store,
                                      .rpc = parts_.rpc,
                                      .pd = *parts_.pd},
                    parts_.access);
      resolved_.emplace(parts_.runtime, parts_.config.store, parts_.rpc, *parts_.pd);
    }
    PdDoor& pd = pds_[api];
    pd.service = std::make_unique<TikvPd>(TikvPd::Parts{.runtime = parts_.runtime,
                                                        .config = parts_.config,
                                                        .store = parts_.store,
                                                        .leader = *parts_.pd_leader,
                                                        .client = *parts_.pd,
                                                        .rpc = parts_.rpc,
                                                        .resolved = *resolved_},
                                          api);
    pd.service->AddMethods(pd.methods);
    GrpcDoorOptions options;
    options.connection.limits.message_bytes_max = kPdMessageBytesMax;
    options.http = [this, &service = *pd.service](const HttpRequest& request) {
      return GuardPage(parts_.access, request, [&] {
        return EtcdPages::Has(request.path) ? etcd_->pages().Answer(request) : service.Page(request);
      });
    };
    ORRERY_RETURN_IF_ERROR(OpenDoor(name, pd.methods, std::move(options)));
  }
  return Status::Ok();
}

void TikvDoors::Drain(Deadline deadline) {
  stopping_ = true;
  watches_.Stop();
  if (etcd_) etcd_->Stop();
  std::vector<Task> draining;
  for (const std::unique_ptr<GrpcDoor>& door : doors_) {
    draining.push_back(
        parts_.runtime.domain.Spawn({"drain", draining.size()}, [&door, deadline] { door->Drain(deadline); }));
  }
  for (Task& task : draining) task.Join();
}

}  // namespace orrery
