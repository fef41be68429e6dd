// The time and the sizes in the model of raw requests.

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <utility>

#include "api/limits.h"
#include "workloads/requests/response_check.h"

namespace orrery {
namespace {

struct TimedRawKey {
  template <class Response>
  bool Agrees(StoreMethod method, const google::protobuf::Message& request, const Response& response) {
    return check.Check(ModelledMethodOf(method), request, StoreAnswer::Of(std::make_unique<Response>(response))).ok();
  }
  void Between(uint64_t earliest_ms, uint64_t latest_ms) {
    const RequestTime time{.earliest_ms = earliest_ms, .latest_ms = latest_ms, .reached_ms = earliest_ms};
    check.SetTime(time, time);
  }
  bool Puts(size_t bytes, uint64_t ttl_s, bool is_rejected = false) {
    kvrpcpb::RawPutRequest request;
    request.set_key("a");
    request.set_value(Bytes(bytes, 'v'));
    request.set_ttl(ttl_s);
    kvrpcpb::RawPutResponse response;
    if (is_rejected) response.set_error("no");
    return Agrees(StoreMethod::kRawPut, request, response);
  }
  /// nullopt: the key is absent.
  bool HasLeft(std::optional<uint64_t> ttl_s) {
    kvrpcpb::RawGetKeyTTLRequest request;
    request.set_key("a");
    kvrpcpb::RawGetKeyTTLResponse response;
    response.set_not_found(!ttl_s);
    response.set_ttl(ttl_s.value_or(0));
    return Agrees(StoreMethod::kRawGetKeyTtl, request, response);
  }

  ResponseCheck check{""};
};

TEST_CASE_FIXTURE(TimedRawKey, "ResponseCheck: a raw key expires neither too early nor too late, and stays away") {
  Between(10'000, 10'500);
  REQUIRE(Puts(1, 5));  // It expires at 15 s or at 16 s.
  CHECK(HasLeft(4));
  CHECK(HasLeft(6));
  CHECK_FALSE(HasLeft(3));
  CHECK_FALSE(HasLeft(7));
  Between(14'000, 14'999);
  CHECK_FALSE(HasLeft(std::nullopt));
  Between(15'000, 15'999);
  CHECK(HasLeft(1));
  SUBCASE("it is seen to be gone") {
    CHECK(HasLeft(std::nullopt));
    CHECK_FALSE(HasLeft(1));
  }
  SUBCASE("it is overdue") {
    Between(16'000, 16'000);
    CHECK_FALSE(HasLeft(1));
  }
}

TEST_CASE_FIXTURE(TimedRawKey, "ResponseCheck: a value of the greatest size is accepted, and no larger one") {
  CHECK_FALSE(Puts(kValueBytesMax + 1, 0));
  CHECK(Puts(kValueBytesMax + 1, 0, true));
  CHECK_FALSE(Puts(kValueBytesMax, 0, true));
  CHECK(Puts(kValueBytesMax, 0));
}

}  // namespace
}  // namespace orrery
