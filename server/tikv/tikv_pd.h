#pragma once

#include "api/pd/pd_reports.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/keyspacepb.pb.h"
#include "api/proto/meta_storagepb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "api/protocol/grpc/grpc_methods.h"
#include "api/protocol/http/http_message.h"
#include "pd/state/pd_state.h"
#include "server/store_config.h"
#include "server/tikv/serve_in_order.h"
#include "server/tikv/tikv_keys.h"

namespace orrery {

class PdClient;
class PdLeader;
class ResolvedTimestamp;
class RpcClient;
class Store;
struct GcOverview;
struct Runtime;

/// pdpb.PD, and what clients ask beside it, for one version of the API. Every member of the
/// placement driver answers; those who do not lead say who does, forward requests for timestamps, and refuse the rest
/// unless the client asks for forwarding (CallForwarder). A store that is no member forwards the questions with which
/// clients find the members, too. Owned by the node.
class TikvPd {
 public:
  /// All of them outlive it.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    Store& store;
    PdLeader& leader;
    PdClient& client;  ///< Reaches the leader from any member.
    RpcClient& rpc;
    ResolvedTimestamp& resolved;
  };
  TikvPd(const Parts& parts, TikvApi api);

  /// It outlives `methods`.
  void AddMethods(GrpcMethods& methods);

  /// /pd/api/v1/...: what people and start-up scripts ask over HTTP/1, as JSON. Suspends.
  HttpResponse Page(const HttpRequest& request);

 private:
  /// Each fills in the response, or says why not. All may suspend.
  template <class Request, class Response>
  using Serve = Status (TikvPd::*)(const Request&, Response&);
  /// Requests of one call are answered in their order, whether it may have one or a stream of them.
  template <class Request, class Response>
  void Add(GrpcMethods& methods, const char* name, Serve<Request, Response> serve);
  template <class Request, class Response>
  Status Run(Serve<Request, Response> serve, const Request& request, Response& response);
  void AddRegionMethods(GrpcMethods& methods);
  void AddGarbageMethods(GrpcMethods& methods);

  // tikv_pd.cc: the cluster.
  Status GetMembers(const pdpb::GetMembersRequest&, pdpb::GetMembersResponse& response);
  Status GetClusterInfo(const pdpb::GetClusterInfoRequest&, pdpb::GetClusterInfoResponse& response);
  Status GetMinTs(const pdpb::GetMinTSRequest&, pdpb::GetMinTSResponse& response);
  Status Tso(const pdpb::TsoRequest& request, pdpb::TsoResponse& response);
  Result<Timestamp> ForwardTso(uint32_t count);
  Status IsBootstrapped(const pdpb::IsBootstrappedRequest&, pdpb::IsBootstrappedResponse& response);
  Status AllocId(const pdpb::AllocIDRequest& request, pdpb::AllocIDResponse& response);
  Status GetStore(const pdpb::GetStoreRequest& request, pdpb::GetStoreResponse& response);
  Status GetAllStores(const pdpb::GetAllStoresRequest& request, pdpb::GetAllStoresResponse& response);
  Status GetClusterConfig(const pdpb::GetClusterConfigRequest&, pdpb::GetClusterConfigResponse& response);
  Status LoadKeyspace(const keyspacepb::LoadKeyspaceRequest& request, keyspacepb::LoadKeyspaceResponse& response);
  Status MemberList(const etcdserverpb::MemberListRequest&, etcdserverpb::MemberListResponse& response);
  Status GetMeta(const meta_storagepb::GetRequest&, meta_storagepb::GetResponse&);

  // tikv_pd_regions.cc
  Status GetRegion(const pdpb::GetRegionRequest& request, pdpb::GetRegionResponse& response);
  Status GetPrevRegion(const pdpb::GetRegionRequest& request, pdpb::GetRegionResponse& response);
  Status GetRegionById(const pdpb::GetRegionByIDRequest& request, pdpb::GetRegionResponse& response);
  Status QueryRegion(const pdpb::QueryRegionRequest& request, pdpb::QueryRegionResponse& response);
  Status ScanRegions(const pdpb::ScanRegionsRequest& request, pdpb::ScanRegionsResponse& response);
  Status BatchScanRegions(const pdpb::BatchScanRegionsRequest& request, pdpb::BatchScanRegionsResponse& response);
  Status ScatterRegion(const pdpb::ScatterRegionRequest& request, pdpb::ScatterRegionResponse& response);
  Status SplitRegions(const pdpb::SplitRegionsRequest& request, pdpb::SplitRegionsResponse& response);
  Status GetOperator(const pdpb::GetOperatorRequest& request, pdpb::GetOperatorResponse& response);

  // tikv_pd_pages.cc
  Bytes MembersPage();
  Bytes HealthPage();
  Bytes StatusPage() const;
  Bytes StoresPage(const std::string& query) const;
  Bytes RegionsPage() const;
  HttpResponse RegionPage(std::string_view id) const;
  Bytes HotRegionsPage(bool writes);
  Bytes ResolvedPage(const std::string& query);
  HttpResponse AskLeader(const HttpRequest& request);

  // tikv_pd_garbage.cc
  Status GetGcSafePoint(const pdpb::GetGCSafePointRequest&, pdpb::GetGCSafePointResponse& response);
  Status UpdateGcSafePoint(const pdpb::UpdateGCSafePointRequest& request, pdpb::UpdateGCSafePointResponse& response);
  Status UpdateServiceGcSafePoint(const pdpb::UpdateServiceGCSafePointRequest& request,
                                  pdpb::UpdateServiceGCSafePointResponse& response);
  Status GetGcState(const pdpb::GetGCStateRequest& request, pdpb::GetGCStateResponse& response);
  Status AdvanceTxnSafePoint(const pdpb::AdvanceTxnSafePointRequest& request,
                             pdpb::AdvanceTxnSafePointResponse& response);
  Status AdvanceGcSafePoint(const pdpb::AdvanceGCSafePointRequest& request, pdpb::AdvanceGCSafePointResponse& response);
  Status SetGcBarrier(const pdpb::SetGCBarrierRequest& request, pdpb::SetGCBarrierResponse& response);
  Status DeleteGcBarrier(const pdpb::DeleteGCBarrierRequest& request, pdpb::DeleteGCBarrierResponse& response);

  struct Member {
    StoreId store;
    std::string url;  ///< Empty: it has no address for this version of the API.
  };
  /// As this process's replica has them; empty while it is no member.
  std::vector<Member> Members() const;
  /// Those with an address, also where this process is no member. kUnavailable. May suspend.
  Result<std::vector<Member>> ReachableMembers();
  /// Has the leader answer a method of pdpb.PD whose request is empty. kUnavailable. Suspends.
  Status AskLeaderFor(const char* path, google::protobuf::MessageLite& response);
  /// What the log holds, as far as this member has it; null while it is no member.
  const PdState* State() const;
  template <class Out>
  void Tell(const RegionReport& report, Out& out) const;
  template <class Visit>
  void VisitRegions(const Bytes& begin, const Bytes& end, Visit visit) const;
  /// Some clients give up at the first answer that lacks a leader, and after an election there is one soon: waits for
  /// that, for a while. Suspends.
  template <class Ready>
  void AwaitLeader(Ready ready) const;
  /// The same for the regions that hold rows of [begin, end). kNotLeader.
  Status AwaitLeaders(const Bytes& begin, const Bytes& end) const;

  Parts parts_;
  TikvApi api_;
  WallTime began_;
  TikvKeys keys_;
  CallFibers requests_;
};

/// The name under which a store's configuration has the address of the placement driver for this version of the API.
const char* PdDoorOf(TikvApi api);

}  // namespace orrery
