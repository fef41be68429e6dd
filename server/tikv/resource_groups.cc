#include "server/tikv/resource_groups.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "api/proto/meta_storagepb.pb.h"
#include "api/proto/resource_manager.pb.h"
#include "api/protocol/large_messages.h"

namespace orrery {
namespace {

namespace rm = resource_manager;

constexpr ByteView kDefaultGroup = "default";

/// The values of TiKV's own default group.
void FillUnlimited(rm::TokenBucket& bucket) {
  bucket.mutable_settings()->set_fill_rate(INT32_MAX);
  bucket.mutable_settings()->set_burst_limit(-1);
  bucket.set_tokens(INT32_MAX);
}

void FillDefaultGroup(rm::ResourceGroup& group) {
  constexpr uint32_t kMediumPriority = 8;
  group.set_name(Bytes(kDefaultGroup));
  group.set_mode(rm::RUMode);
  group.set_priority(kMediumPriority);
  FillUnlimited(*group.mutable_r_u_settings()->mutable_r_u());
}

void RefuseQuota(GrpcServerCall& call, ByteView group) {
  call.Finish(GrpcCode::kUnimplemented, "resource group \"" + Printable(group) +
                                            "\" cannot be added, changed or deleted: quotas are not supported, and "
                                            "the only group is \"default\"");
}

void AnswerResources(GrpcServerCall& call, const rm::ListResourceGroupsRequest& /*request*/) {
  rm::ListResourceGroupsResponse response;
  FillDefaultGroup(*response.add_groups());
  call.Send(response);
}

void AnswerResources(GrpcServerCall& call, const rm::GetResourceGroupRequest& request) {
  if (request.resource_group_name() != kDefaultGroup) {
    return call.Finish(GrpcCode::kNotFound, "resource group not found: \"" + Printable(request.resource_group_name()) +
                                                "\"; the only group is \"default\"");
  }
  rm::GetResourceGroupResponse response;
  FillDefaultGroup(*response.mutable_group());
  call.Send(response);
}

void AnswerResources(GrpcServerCall& call, const rm::PutResourceGroupRequest& request) {
  RefuseQuota(call, request.group().name());
}

void AnswerResources(GrpcServerCall& call, const rm::DeleteResourceGroupRequest& request) {
  RefuseQuota(call, request.resource_group_name());
}

/// As on TiKV, a group that does not exist gets no entry.
void AnswerResources(GrpcServerCall& call, const rm::TokenBucketsRequest& request) {
  rm::TokenBucketsResponse response;
  const auto is_default = [](const rm::TokenBucketRequest& one) { return one.resource_group_name() == kDefaultGroup; };
  if (std::ranges::any_of(request.requests(), is_default)) {
    rm::TokenBucketResponse& granted = *response.add_responses();
    granted.set_resource_group_name(Bytes(kDefaultGroup));
    FillUnlimited(*granted.add_granted_r_u_tokens()->mutable_granted_tokens());
  }
  call.Send(response);
}

void AnswerResources(GrpcServerCall& call, const meta_storagepb::WatchRequest& /*request*/) {
  call.Send(meta_storagepb::WatchResponse());
}

template <class Request>
class ResourceHandler final : public GrpcHandler {
 public:
  void OnMessage(GrpcServerCall& call, ByteView message) override {
    Request request;
    if (ParseInSlices(message, request)) return AnswerResources(call, request);
    call.Finish(GrpcCode::kInvalidArgument, "malformed " + request.GetTypeName());
  }
  /// A client opens a watch again as soon as it ends, so it stays open.
  void OnHalfClose(GrpcServerCall& call) override {
    if (!std::is_same_v<Request, meta_storagepb::WatchRequest>) call.Finish();
  }
  bool idle() const override { return true; }
};

template <class Request>
void AddResourceMethod(GrpcMethods& methods, const std::string& path) {
  methods.Add(path, [] { return std::make_unique<ResourceHandler<Request>>(); });
}

}  // namespace

void AddResourceGroupMethods(GrpcMethods& methods) {
  const std::string service = "/resource_manager.ResourceManager/";
  AddResourceMethod<rm::ListResourceGroupsRequest>(methods, service + "ListResourceGroups");
  AddResourceMethod<rm::GetResourceGroupRequest>(methods, service + "GetResourceGroup");
  AddResourceMethod<rm::PutResourceGroupRequest>(methods, service + "AddResourceGroup");
  AddResourceMethod<rm::PutResourceGroupRequest>(methods, service + "ModifyResourceGroup");
  AddResourceMethod<rm::DeleteResourceGroupRequest>(methods, service + "DeleteResourceGroup");
  AddResourceMethod<rm::TokenBucketsRequest>(methods, service + "AcquireTokenBuckets");
  AddResourceMethod<meta_storagepb::WatchRequest>(methods, "/meta_storagepb.MetaStorage/Watch");
}

}  // namespace orrery
