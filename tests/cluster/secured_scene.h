#pragma once

#include <doctest/doctest.h>

#include "client/access_client.h"
#include "client/upgrade_client.h"
#include "runtime/rpc/rpc_client.h"
#include "server/redis/cluster/door_name.h"
#include "tests/cluster/tikv/tikv_scene.h"

namespace orrery {

/// Three stores with auth.required, and the users idle (no grants), reader and app (read and admin on "app/") and
/// other (admin on "other/").
class SecuredScene {
 public:
  static void Tell(const std::function<void(SecuredScene&)>& story, bool serves_redis = false,
                   size_t requests_max = StoreOptions().requests_max) {
    Cluster cluster({.placement = true, .tikv_doors = true, .configure = [=](StoreConfig& config) {
                       config.options.requests_max = requests_max;
                       const std::string& tikv = config.doors.at(kTikvDoor);
                       if (serves_redis) config.doors[kRedisDoor] = tikv.substr(0, tikv.rfind(':')) + kRedisPort;
                       config.redis_password.clear();
                       config.auth = {.required = true,
                                      .derive_key = [](ByteView, ByteView, uint32_t) { return Bytes("unused key"); }};
                     }});
    for (const StoreId store : kAllStores) cluster.world().SetIdentity(NodeIdOf(store), {.store = store, .user = {}});
    CHECK(cluster.Run(
        [&](KvClient& its_kv, AdminClient& admin) {
          SecuredScene scene(cluster, its_kv, admin);
          story(scene);
        },
        minutes(60)));
    for (const sim::NodeExit& exit : cluster.world().exits()) CHECK(exit.reason.ToString() == "OK");
  }

  /// "": the certificate names nobody.
  void Become(const std::string& user) const {
    cluster.world().SetIdentity(tikv_scene::kClientNode, {.store = {}, .user = user});
  }
  Deadline In(Duration span) const { return Deadline::After(cluster.Now(), span); }
  void Apply(const accesspb::Change& change) {
    const Result<uint64_t> revision = access.Change(change, In(seconds(30)));
    REQUIRE(revision.status().ToString() == "OK");
    REQUIRE(access.Sync(*revision, kAllStores, In(seconds(30))).unreached.empty());
  }
  Status CallAs(const std::string& user, RpcMethod method, const Bytes& request, StoreId store = StoreId(1)) const {
    Become(user);
    return rpc.Call(Endpoint{NodeIdOf(store)}, method, request, In(seconds(2))).status();
  }
  /// The status and the first message of a gRPC call.
  std::string AskAs(const std::string& user, const char* port, const std::string& path, const Bytes& request) const {
    Become(user);
    tikv_scene::Visitor visitor(cluster, cluster.world().NameOf(NodeIdOf(StoreId(1))) + port);
    const int32_t call = visitor.client.Ask(path, request);
    REQUIRE(visitor.Await(call, 1));
    std::map<std::string, std::string> headers = visitor.client[call].headers;
    const std::vector<Bytes>& messages = visitor.client[call].messages;
    return headers["grpc-status"] + " " + headers["grpc-message"] + (messages.empty() ? "" : messages.front());
  }

  static constexpr char kRedisPort[] = ":6379";
  inline static const std::vector<StoreId> kAllStores = {StoreId(1), StoreId(2), StoreId(3)};
  Cluster& cluster;
  Runtime& runtime;
  KvClient& kv;
  RpcClient& rpc;
  PdClient pd;
  AccessClient access;

 private:
  SecuredScene(Cluster& stores, KvClient& client, AdminClient& admin)
      : cluster(stores),
        runtime(stores.world().RuntimeOf(tikv_scene::kClientNode)),
        kv(client),
        rpc(admin.rpc()),
        pd(runtime, rpc, kAllStores),
        access(runtime, rpc, pd) {
    Become("root");
    REQUIRE(cluster.Initialise(admin).ok());
    REQUIRE(kv.Put("app/first", "1", In(seconds(30))).ok());
    accesspb::Change change;
    change.set_kind(accesspb::Change::IMPORT);
    CHECK(access.Change(change, In(seconds(30))).code() == StatusCode::kVersionMismatch);
    REQUIRE(UpgradeClient(runtime, admin, &pd).Finalize(In(seconds(30))).ok());
    CHECK(access.Export(In(seconds(30))).value().empty());
    change.mutable_imported()->add_users()->set_name("idle");
    for (const std::string name : {"reader", "app", "other"}) {
      accesspb::Role& role = *change.mutable_imported()->add_roles();
      role.set_name(name);
      accesspb::Grant& grant = *role.add_grants();
      grant.set_permission(name == "reader" ? accesspb::READ : accesspb::ADMIN);
      grant.set_keyspace(kDefaultKeyspaceName);
      grant.set_prefix(name == "other" ? "other/" : "app/");
      accesspb::User& user = *change.mutable_imported()->add_users();
      user.set_name(name);
      user.add_roles(name);
    }
    Apply(change);
  }
};

}  // namespace orrery
