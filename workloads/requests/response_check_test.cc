#include "workloads/requests/response_check.h"

#include <doctest/doctest.h>
#include <google/protobuf/text_format.h>

#include "workloads/requests/grant_model.h"

namespace orrery {
namespace {

std::unique_ptr<google::protobuf::Message> MessageFromText(const google::protobuf::Descriptor* type,
                                                           const std::string& text) {
  std::unique_ptr<google::protobuf::Message> message = NewMessage(type);
  REQUIRE(google::protobuf::TextFormat::ParseFromString(text, message.get()));
  return message;
}

struct CheckedExchanges {
  StatusCode Check(StoreMethod method, const std::string& request, const std::string& response) {
    const ModelledMethod& how = ModelledMethodOf(method);
    return check
        .Check(how, *MessageFromText(how.request, request), StoreAnswer::Of(MessageFromText(how.response, response)))
        .code();
  }
  StatusCode Lose(StoreMethod method, const std::string& request) {
    const ModelledMethod& how = ModelledMethodOf(method);
    return check.AddUnanswered(how, *MessageFromText(how.request, request)).code();
  }

  ResponseCheck check{""};
};

constexpr StatusCode kAgrees = StatusCode::kOk;
constexpr StatusCode kWrongResponse = StatusCode::kCorruption;

TEST_CASE_FIXTURE(CheckedExchanges, "ResponseCheck: a wrong value, a wrong rejection and a missing one are reported") {
  CHECK(Check(StoreMethod::kRawPut, "key: 'a' value: '1'", "") == kAgrees);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "value: '2'") == kWrongResponse);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "error: 'no'") == kWrongResponse);
  CHECK(Check(StoreMethod::kRawBatchDelete, "keys: 'a' keys: ''", "") == kWrongResponse);
  CHECK(Check(StoreMethod::kRawBatchDelete, "keys: 'a' keys: ''", "error: 'a key is empty'") == kAgrees);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "value: '1'") == kAgrees);
}

TEST_CASE_FIXTURE(CheckedExchanges, "ResponseCheck: an unanswered write may take effect late, and cannot be undone") {
  CHECK(Lose(StoreMethod::kRawPut, "key: 'a' value: '1'") == kAgrees);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "not_found: true") == kAgrees);
  CHECK(Check(StoreMethod::kRawGet, "key: 'b'", "not_found: true") == kAgrees);
  CHECK(check.possible_states() == 2);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "value: '1'") == kAgrees);
  CHECK(Check(StoreMethod::kRawGet, "key: 'a'", "not_found: true") == kWrongResponse);
  CHECK(Lose(StoreMethod::kRawDeleteRange, "start_key: 'a'") == StatusCode::kCancelled);
}

TEST_CASE_FIXTURE(CheckedExchanges, "ResponseCheck: a store's commit timestamp lies above reads and within its limit") {
  const std::string prewrite =
      "mutations { key: 'a' value: '1' } primary_lock: 'a' start_version: 10 try_one_pc: true max_commit_ts: 40";
  CHECK(Check(StoreMethod::kKvGet, "key: 'a' version: 20", "not_found: true") == kAgrees);
  CHECK(Check(StoreMethod::kKvPrewrite, prewrite, "one_pc_commit_ts: 20") == kWrongResponse);
  CHECK(Check(StoreMethod::kKvPrewrite, prewrite, "one_pc_commit_ts: 41") == kWrongResponse);
  CHECK(Check(StoreMethod::kKvPrewrite, prewrite, "one_pc_commit_ts: 30") == kAgrees);
  CHECK(check.IsSettled("a", 10));
  CHECK(Check(StoreMethod::kKvGet, "key: 'a' version: 29", "value: '1'") == kWrongResponse);
  CHECK(Check(StoreMethod::kKvGet, "key: 'a' version: 30", "value: '1'") == kAgrees);
  CHECK(Check(StoreMethod::kKvBatchRollback, "keys: 'a' start_version: 10", "") == kWrongResponse);
}

TEST_CASE_FIXTURE(CheckedExchanges,
                  "ResponseCheck: a missing pair, lock or record is reported, and so is an extra one") {
  CHECK(Check(StoreMethod::kRawPut, "key: 'a' value: '1'", "") == kAgrees);
  CHECK(Check(StoreMethod::kRawScan, "limit: 9", "") == kWrongResponse);
  CHECK(Check(StoreMethod::kRawScan, "limit: 9", "kvs { key: 'a' value: '1' } kvs { key: 'b' }") == kWrongResponse);
  const std::string lock = "locks { key: 'a' primary_lock: 'a' lock_version: 10 }";
  CHECK(Check(StoreMethod::kKvScanLock, "max_version: 20", lock) == kWrongResponse);
  CHECK(Check(StoreMethod::kKvPrewrite, "mutations { key: 'a' } primary_lock: 'a' start_version: 10", "") == kAgrees);
  CHECK(Check(StoreMethod::kKvScanLock, "max_version: 20", "") == kWrongResponse);
  CHECK(Check(StoreMethod::kKvScanLock, "max_version: 20", lock) == kAgrees);
  CHECK(Check(StoreMethod::kKvBatchRollback, "keys: 'a' start_version: 10", "") == kAgrees);
  CHECK(Check(StoreMethod::kMvccGetByKey, "key: 'a'", "info {}") == kWrongResponse);
}

TEST_CASE("IsWithinGrants: every key and bound counts, with its permission and mode") {
  const std::vector grants = {PrefixGrant(accesspb::WRITE, accesspb::ALL_MODES, "t/"),
                              PrefixGrant(accesspb::READ, accesspb::RAW, "t/"),
                              PrefixGrant(accesspb::READ, accesspb::ALL_MODES, "t0")};
  const auto within = [&](StoreMethod method, const std::string& request) {
    const ModelledMethod& how = ModelledMethodOf(method);
    return IsWithinGrants(grants, "", how, *MessageFromText(how.request, request));
  };
  CHECK(within(StoreMethod::kKvPrewrite, "mutations { key: 't/a' } primary_lock: 't/a'"));
  CHECK_FALSE(within(StoreMethod::kKvPrewrite, "mutations { key: 't/a' op: Insert } primary_lock: 't/a'"));
  CHECK_FALSE(within(StoreMethod::kKvPrewrite, "mutations { key: 't/a' } primary_lock: 't/a' secondaries: 'u'"));
  CHECK(within(StoreMethod::kRawBatchScan, "ranges { start_key: 't1' end_key: 't/' } reverse: true"));
  CHECK_FALSE(within(StoreMethod::kRawScan, "start_key: 't/' end_key: 't10'"));
  CHECK_FALSE(
      within(StoreMethod::kRawBatchScan, "ranges { start_key: 't/' end_key: 't0' } ranges { start_key: 't/' }"));
  CHECK(within(StoreMethod::kRawDeleteRange, "start_key: 't/' end_key: 't0'"));
  CHECK_FALSE(within(StoreMethod::kKvDeleteRange, "start_key: 't/' end_key: 't0'"));
}

}  // namespace
}  // namespace orrery
