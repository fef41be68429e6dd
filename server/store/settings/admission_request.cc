#include "server/store/settings/admission_request.h"

#include "api/cluster_api.h"
#include "client/caller.h"
#include "client/pd_client.h"
#include "runtime/clock.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/store/settings/own_settings.h"
#include "server/store_config.h"

namespace orrery {
namespace {

Bytes EncodeAdmitRequest(StoreLife self, const SettingMap& own) {
  clusterpb::AdmitRequest request;
  clusterpb::Process& process = *request.mutable_process();
  process.set_store(self.store.value());
  process.set_incarnation(self.incarnation.value());
  ToMessages(own, *process.mutable_settings());
  return request.SerializeAsString();
}

Result<AdmissionAnswer> DecodeAdmissionAnswer(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::AdmitResponse>(bytes));
  if (response.refusal().empty()) {
    return AdmissionAnswer{.verdict = Status::Ok(), .cluster = SettingMapOf(response.settings())};
  }
  return AdmissionAnswer{
      .verdict = {response.waits() ? StatusCode::kUnavailable : StatusCode::kWrongTarget, response.refusal()}};
}

}  // namespace

Result<AdmissionAnswer> AskForAdmission(PdClient& pd, StoreLife self, const SettingMap& own, Deadline deadline) {
  const Result<Bytes> answer = pd.Ask(ClusterMethod::kAdmit, EncodeAdmitRequest(self, own), deadline);
  if (answer.code() == StatusCode::kVersionMismatch) return AdmissionAnswer{.verdict = Status::Ok()};
  ORRERY_RETURN_IF_ERROR(answer.status());
  return DecodeAdmissionAnswer(*answer);
}

Status CheckNewStoreSettings(Runtime& client, const StoreConfig& config) {
  RpcTransport transport(RpcEnvironment::Of(client));
  RpcClient rpc(transport);
  const Bytes request = EncodeAdmitRequest(StoreLife(), OwnSettingsOf(config));
  const Deadline deadline = Deadline::After(client.clock.Now(), milliseconds(500));
  for (const auto& [member, answer] :
       Caller(client, rpc)
           .CallAll(config.placement.members, {ClusterMethod::kAdmit, request}, deadline, DecodeAdmissionAnswer)) {
    if (answer.ok() && answer->verdict.code() == StatusCode::kWrongTarget) return answer->verdict;
  }
  return Status::Ok();
}

}  // namespace orrery
