#include "client/request_text.h"

#include <doctest/doctest.h>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"

namespace orrery {
namespace {

TEST_CASE("Request text: a prewrite shows region, escaped keys and timestamps, but no values") {
  kvrpcpb::PrewriteRequest request;
  request.mutable_context()->set_region_id(7);
  request.mutable_context()->mutable_region_epoch()->set_version(3);
  request.mutable_context()->mutable_region_epoch()->set_conf_ver(1);
  request.add_mutations()->set_key("a\n\"b");
  request.mutable_mutations(0)->set_value("secret");
  request.set_primary_lock("p");
  request.set_start_version(5);
  CHECK(RequestText(StoreMethod::kKvPrewrite, StoreId(2), request.SerializeAsString()) ==
        R"(KvPrewrite store 2 region 7 epoch 3.1 mutations=[{op=Put key="a\x0a\x22b" value=6B}] )"
        R"(primary_lock="p" start_version=5)");
}

TEST_CASE("Request text: a reply is ok, refused or failed") {
  kvrpcpb::BatchGetResponse response;
  response.add_pairs()->set_key("a");
  CHECK(ReplyText(StoreMethod::kKvBatchGet, RpcReply(response.SerializeAsString())) == R"(ok pairs=[{key="a"}])");
  response.mutable_pairs(0)->mutable_error()->mutable_locked()->set_lock_version(5);
  CHECK(ReplyText(StoreMethod::kKvBatchGet, RpcReply(response.SerializeAsString())) ==
        R"(refused pairs=[{error={locked={lock_version=5 lock_type=Put}} key="a"}])");
  CHECK(ReplyText(StoreMethod::kKvBatchGet, RpcReply(Status(StatusCode::kTimeout, "x\ny"))) ==
        R"(failed "TIMEOUT: x\x0ay")");
}

TEST_CASE("Request text: malformed bytes and other services show their size") {
  CHECK(RequestText(StoreMethod::kKvGet, StoreId(1), "\xff\xff") == "KvGet store 1 2B");
  CHECK(RequestText(RpcMethod(uint16_t{9999}), StoreId(1), "abc") == "method 9999 store 1 3B");
  CHECK(ReplyText(StoreMethod::kKvGet, RpcReply(Bytes("\xff\xff"))) == "malformed 2B");
  CHECK(ReplyText(KvMethod::kMembers, RpcReply(Bytes("abc"))) == "ok 3B");
}

TEST_CASE("Request text: every raw and transactional method is decoded") {
  for (const MethodInfo& method : kMethodTable) {
    if (method.number < static_cast<uint16_t>(StoreMethod::kRawGet)) continue;
    CHECK(RequestText(RpcMethod(method.number), StoreId(1), "") == std::string(method.name) + " store 1");
    CHECK(ReplyText(RpcMethod(method.number), RpcReply(Bytes())) == "ok");
  }
}

}  // namespace
}  // namespace orrery
