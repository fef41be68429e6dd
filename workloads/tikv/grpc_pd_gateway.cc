#include "workloads/tikv/grpc_pd_gateway.h"

#include <utility>

#include "api/protocol/grpc/grpc_text.h"
#include "api/protocol/grpc/gzip.h"
#include "api/protocol/http/http_fetch.h"
#include "client/options.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

/// The health page waits a second for a member that is silent, which is as long as a first attempt lasts.
constexpr Duration kHealthExtraTime = milliseconds(500);
constexpr Duration kPdRetryPause = milliseconds(50);
constexpr size_t kPdAnswerBytesMax = size_t{8} << 20;
constexpr double kGzipShare = 0.2;
/// No protobuf message begins with these bytes.
constexpr ByteView kGzipMagic = "\x1f\x8b";

/// On a connection of its own.
class GrpcPdStream final : public PdStream {
 public:
  GrpcPdStream(std::unique_ptr<Stream> stream, const std::string& path, const GrpcTestClient::Headers& headers)
      : stream_(std::move(stream)), call_(client_.Open(path, headers)) {}

  void Send(ByteView message) override { client_.Send(call_, message); }
  Result<Bytes> Receive(Deadline deadline) override {
    const GrpcTestClient::Call& call = client_[call_];
    Bytes buffer(size_t{4} << 10, '\0');
    while (call.messages.size() == taken_ && !call.headers.contains("grpc-status") && !call.over) {
      const Bytes out = client_.Produce();
      if (!out.empty() && !stream_->WriteAll(out, deadline).ok()) return Ended();
      const Result<size_t> got = stream_->Read(buffer, deadline);
      if (got.code() == StatusCode::kTimeout) return got.status();
      if (!got.ok() || *got == 0) return Ended();
      client_.Feed(ByteView(buffer).substr(0, *got));
    }
    if (taken_ < call.messages.size()) return call.messages[taken_++];
    if (!call.headers.contains("grpc-message")) return Ended();
    const auto code = static_cast<GrpcCode>(std::stoi(call.headers.at("grpc-status")));
    const bool may_pass = code == GrpcCode::kUnavailable || code == GrpcCode::kResourceExhausted;
    return Status(may_pass ? StatusCode::kUnavailable : StatusCode::kConflict, call.headers.at("grpc-message"));
  }

 private:
  static Status Ended() { return {StatusCode::kUnavailable, "the call has ended"}; }

  std::unique_ptr<Stream> stream_;
  GrpcTestClient client_;
  int32_t call_;
  size_t taken_ = 0;
};

}  // namespace

GrpcPdGateway::GrpcPdGateway(Runtime& runtime, const std::map<StoreId, std::string>& addresses,
                             const std::map<StoreId, std::string>& stores)
    : runtime_(runtime), random_(runtime.random.Split("pd gateway")) {
  ORRERY_ASSERT(!addresses.empty());
  for (const auto& [store, address] : addresses) {
    members_.push_back({.store = store,
                        .address = address,
                        .store_address = stores.at(store),
                        .line = std::make_unique<GrpcLine>(runtime, address),
                        .store_line = std::make_unique<GrpcLine>(runtime, stores.at(store))});
  }
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): members_ owns both lines.

Result<PdGateway::Reply> GrpcPdGateway::TryMembers(size_t& position, const Attempt& attempt, Deadline deadline) {
  for (size_t timeouts = 0;;) {
    const size_t tried = position;
    const Deadline limit = Deadline::After(runtime_.clock.Now(), ClientOptions().AttemptTimeout(timeouts, 0));
    Result<Bytes> body = attempt(members_[tried], deadline.Earlier(limit));
    if (limit.PassedAt(runtime_.clock.Now())) ++timeouts;
    if (body.ok()) return Reply{.member = members_[tried].store, .body = *std::move(body)};
    if (body.code() == StatusCode::kCorruption || body.code() == StatusCode::kConflict) return body.status();
    if (position == tried) position = (tried + 1) % members_.size();
    runtime_.scheduler.SleepFor(kPdRetryPause);
    if (deadline.PassedAt(runtime_.clock.Now())) return Status(StatusCode::kTimeout, body.status().ToString());
  }
}

Result<PdGateway::Reply> GrpcPdGateway::Call(const std::string& path, const Bytes& request, Deadline deadline) {
  const bool gzip = random_.Chance(kGzipShare);
  const Bytes message = gzip ? Scheduler::CallOnMainStack([&] { return Gzip(request); }) : request;
  const auto attempt = [&](Member& member, Deadline limit) -> Result<Bytes> {
    const auto promise = std::make_shared<Promise<Bytes>>();
    Future<Bytes> future = promise->GetFuture();
    const auto done = [promise](Result<Bytes> answer) { promise->Set(std::move(answer)); };
    GrpcLine& line = path.starts_with("/tikvpb.") ? *member.store_line : *member.line;
    if (gzip) {
      line.AskGzipped(path, message, limit, done);
    } else {
      line.Ask(path, message, limit, done);
    }
    ORRERY_ASSIGN_OR_RETURN(Bytes answer, future.Get(limit));
    if (!gzip) return answer;
    ORRERY_PROBE(runtime_.probes, "tikv.gzip_request_answered");
    if (!answer.starts_with(kGzipMagic)) return answer;
    return Scheduler::CallOnMainStack([&] { return Gunzip(answer, kPdAnswerBytesMax); });
  };
  return TryMembers(grpc_position_, attempt, deadline);
}

Result<PdGateway::Reply> GrpcPdGateway::Get(const std::string& target, Deadline deadline) {
  const auto attempt = [&](const Member& member, Deadline limit) -> Result<Bytes> {
    if (target.ends_with("/health")) limit = deadline.Earlier(Deadline::After(limit.at(), kHealthExtraTime));
    ORRERY_ASSIGN_OR_RETURN(HttpResponse page, FetchPage(runtime_, member.address, target, kPdAnswerBytesMax, limit));
    if (page.status == 200) return std::move(page.body);
    return Status(page.status == 503 ? StatusCode::kUnavailable : StatusCode::kCorruption,
                  target + " returned status " + std::to_string(page.status));
  };
  return TryMembers(http_position_, attempt, deadline);
}

Result<std::unique_ptr<PdStream>> GrpcPdGateway::Open(const std::string& path, size_t member, Deadline deadline) {
  const Member& chosen = members_[member % members_.size()];
  const std::string& address = path.starts_with("/watchpb.") ? chosen.store_address : chosen.address;
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, runtime_.streams.Connect(address, deadline));
  const GrpcTestClient::Headers headers = {{"hasleader", random_.Chance(0.5) ? "true" : "false"}};
  return std::unique_ptr<PdStream>(std::make_unique<GrpcPdStream>(std::move(stream), path, headers));
}

}  // namespace orrery
