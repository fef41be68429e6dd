#include "server/join/founding_mark.h"

#include "raft/region/store/store.h"
#include "runtime/disk.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/known_cluster.h"
#include "server/store_config.h"

namespace orrery::joining {
namespace {

/// Blocking. A mark that cannot be decoded names no founders, so that nobody is adopted on its word.
Status DescribeMark(Disk& disk, clusterpb::AdoptResponse& response) {
  constexpr size_t kMarkBytesMax = size_t{64} << 10;
  const Result<Bytes> bytes = disk.ReadFile(kFoundingFile, kMarkBytesMax);
  if (bytes.code() == StatusCode::kNotFound) return Status::Ok();
  if (bytes.code() == StatusCode::kIoError) return bytes.status();
  response.set_unfinished(true);
  if (!bytes.ok()) return Status::Ok();
  AddFounders(DecodeKnownCluster(*bytes).value_or(KnownCluster()).stores, *response.mutable_founders());
  return Status::Ok();
}

Result<Bytes> AnswerAsStore(Runtime& runtime, const StoreConfig& config, const Store& store, ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto request, ParseClusterMessage<clusterpb::AdoptRequest>(bytes));
  const bool only_asks = request.step() == clusterpb::AdoptRequest::ASK;
  if (!only_asks && (request.cluster() != config.cluster.value() || request.store() != config.store.value())) {
    return Status(StatusCode::kWrongTarget,
                  "this is store " + ToString(config.store) + " of cluster " + ToString(config.cluster));
  }
  // A late request must not make a later `ctl init` finalize a cluster that is being upgraded.
  const bool begins = request.step() == clusterpb::AdoptRequest::BEGIN && !store.EverInitialised();
  clusterpb::AdoptResponse response;
  Status status;
  runtime.offload.Run(Lane::kBackground, [&] {
    if (request.step() == clusterpb::AdoptRequest::FINISH) status = RemoveFoundingMark(runtime.disk);
    if (status.ok()) status = DescribeMark(runtime.disk, response);
    if (!status.ok() || !begins || response.unfinished()) return;
    status = WriteFoundingMark(runtime.disk, {});
    response.set_unfinished(true);
  });
  ORRERY_RETURN_IF_ERROR(status.Wrap(kFoundingFile));
  response.set_address(config.address);
  response.set_initialised(store.EverInitialised());
  return response.SerializeAsString();
}

}  // namespace

Status WriteFoundingMark(Disk& disk, const std::vector<StoreAddress>& founders) {
  return disk.WriteFileDurably(kFoundingFile, EncodeKnownCluster({.drivers = {}, .stores = founders}));
}

Status RemoveFoundingMark(Disk& disk) {
  const Status removed = disk.Remove(kFoundingFile);
  return removed.ok() || removed.code() == StatusCode::kNotFound ? disk.SyncDirectory(".") : removed;
}

std::vector<StoreAddress> FoundersOf(const FounderList& list) {
  std::vector<StoreAddress> founders;
  for (const clusterpb::Founder& each : list) {
    founders.push_back({.store = StoreId(each.store()), .address = each.address()});
  }
  return founders;
}

void AddFounders(const std::vector<StoreAddress>& founders, FounderList& list) {
  for (const StoreAddress& each : founders) {
    clusterpb::Founder& founder = *list.Add();
    founder.set_store(each.store.value());
    founder.set_address(each.address);
  }
}

void ServeFoundingMark(RpcServer& server, Runtime& runtime, const StoreConfig& config, const Store& store) {
  server.Register(ClusterMethod::kAdopt, MethodName(ClusterMethod::kAdopt),
                  [&runtime, &config, &store](const RpcContext&, ByteView request) {
                    return RpcReply(AnswerAsStore(runtime, config, store, request));
                  });
}

}  // namespace orrery::joining
