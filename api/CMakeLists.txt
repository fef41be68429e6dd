orrery_library(orrery_api SOURCES fence.cc keys/key_text.cc keys/keys.cc limits.cc region.cc traffic/key_limits.cc
  keys/txn_value.cc
  LIBRARIES orrery_base fmt::fmt PACKAGED)
orrery_protos(orrery_proto proto/metapb.proto proto/errorpb.proto proto/deadlock.proto proto/kvrpcpb.proto proto/coprocessor.proto)
# What only TiKV's own clients say.
orrery_protos(orrery_tikv_proto
  proto/tikvpb.proto proto/pdpb.proto proto/keyspacepb.proto proto/tinykvpb.proto proto/schedulerpb.proto proto/meta_storagepb.proto
  proto/resource_manager.proto
  LIBRARIES orrery_proto orrery_etcd_proto)
orrery_protos(orrery_etcd_proto proto/etcdserverpb.proto proto/etcdcallpb.proto)
# What Orrery's processes and `orrery ctl` say to each other.
orrery_protos(orrery_cluster_proto proto/clusterpb.proto)
orrery_protos(orrery_access_proto proto/accesspb.proto)
set_target_properties(orrery_proto orrery_cluster_proto orrery_access_proto PROPERTIES POSITION_INDEPENDENT_CODE ON)  # For Orrery::client.
# Backup and restore, and the change feed.
orrery_protos(orrery_backup_proto proto/backuppb.proto proto/feedpb.proto LIBRARIES orrery_proto)
set_target_properties(orrery_backup_proto PROPERTIES POSITION_INDEPENDENT_CODE ON)  # For Orrery::client.
orrery_protos(orrery_watch_proto proto/watchpb.proto)
orrery_library(orrery_feed_api SOURCES feed_scope.cc LIBRARIES orrery_api orrery_backup_proto orrery_due_ranges PACKAGED)
# What SQL servers ask of a store.
orrery_protos(orrery_sql_proto proto/tipb.proto)
# What every gRPC server is asked.
orrery_protos(orrery_grpc_proto proto/health.proto proto/reflection.proto)
orrery_library(orrery_region_proto SOURCES region_proto.cc LIBRARIES orrery_api orrery_proto PACKAGED)
orrery_test(api_test SOURCES fence_test.cc keys/keys_test.cc limits_test.cc region_test.cc LIBRARIES orrery_api)

# Users, roles and what they may do.
orrery_library(orrery_access_api SOURCES access/access_policy.cc access/rights.cc LIBRARIES orrery_api orrery_access_proto)
orrery_test(orrery_access_api_test SOURCES access/rights_test.cc LIBRARIES orrery_access_api)

# The client-facing messages: what clients link.
orrery_library(orrery_kv_api
  SOURCES kv_api.cc kv_api_names.cc
  SCHEMAS kv.fbs
  LIBRARIES orrery_api
  PACKAGED)
orrery_test(orrery_kv_api_test
  SOURCES kv_api_test.cc methods_test.cc
  LIBRARIES orrery_kv_api)
orrery_fuzz_target(orrery_kv_api_fuzz SOURCE fuzz/kv_api_fuzz.cc LIBRARIES orrery_kv_api)

# The messages of the placement driver and of traffic reports.
orrery_library(orrery_pd_api
  SOURCES pd/moment.cc pd/pd_admin_api.cc pd/pd_api.cc pd/pd_reports.cc pd/pd_states.cc pd/shared_settings.cc
    traffic_api.cc txn_driver_api.cc
  LIBRARIES orrery_api
  PACKAGED)
orrery_test(orrery_pd_api_test SOURCES pd/text_codecs_test.cc LIBRARIES orrery_pd_api)
