#include "workloads/tikv/grpc_line.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/proto/tikvpb.pb.h"
#include "api/protocol/grpc/grpc_text.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

constexpr char kBatchPath[] = "/tikvpb.Tikv/BatchCommands";
/// The last words of a server to streams that ask for nothing.
constexpr char kStopping[] = "the server is stopping";
constexpr Duration kConnectPatience = seconds(1);
/// A connection on which nothing comes for so long is asked for a sign of life, and given up if there is none.
constexpr Duration kSilence = seconds(2);
constexpr size_t kReadBytes = 16 << 10;
/// What a client lets a server send of one answer at a time: servers have to wait for more.
constexpr uint32_t kWindows[] = {GrpcTestClient::kUsualWindow, GrpcTestClient::kUsualWindow, 2 << 10};
/// Some clients have asked for long already when we meet them.
constexpr uint64_t kLongAgo = (uint64_t{1} << 32) - 100;
constexpr double kOldShare = 0.5;

Status Silent() {
  return Status(StatusCode::kTimeout, "the server is silent");
}

std::string HeaderOf(const GrpcTestClient::Call& call, const char* name) {
  const auto found = call.headers.find(name);
  return found == call.headers.end() ? "" : found->second;
}

/// No server may find fault with what is asked here.
void CheckUnblamed(const GrpcTestClient::Call& ended) {
  const std::string code = HeaderOf(ended, "grpc-status");
  for (const GrpcCode blame : {GrpcCode::kInvalidArgument, GrpcCode::kUnimplemented, GrpcCode::kInternal}) {
    ORRERY_ASSERT_THAT(code != std::to_string(static_cast<int>(blame)), HeaderOf(ended, "grpc-message"));
  }
}

}  // namespace

GrpcLine::GrpcLine(Runtime& runtime, std::string address, const std::string& forwarded_host)
    : runtime_(runtime),
      random_(runtime.random.Split("grpc line").Split(address)),
      address_(std::move(address)),
      last_id_(random_.Split("age").Chance(kOldShare) ? kLongAgo : 0) {
  if (!forwarded_host.empty()) forwarding_.emplace_back("tikv-forwarded-host", forwarded_host);
}
GrpcLine::~GrpcLine() = default;

void GrpcLine::NewClient() {
  client_ =
      std::make_unique<GrpcTestClient>(kWindows[random_.Split("window").Split(++clients_).Below(std::size(kWindows))]);
}

bool GrpcLine::Prepare() {
  if (!connection_.running()) {
    NewClient();
    connection_ = runtime_.domain.Spawn("grpc line", [this] { Run(); });
  }
  if (!client_->open()) return false;
  to_write_ = true;
  wanted_.NotifyAll();
  return true;
}

void GrpcLine::Ask(const std::string& path, Bytes message, Deadline deadline, Done done, Join join) {
  if (!Prepare()) return done(Status(StatusCode::kUnavailable, "the server takes no more calls"));
  CancelLate();
  const int64_t budget_us = deadline.never() ? 0 : (deadline.at() - runtime_.clock.Now()) / microseconds(1);
  GrpcTestClient::Headers more = forwarding_;
  if (budget_us > 0) more.emplace_back("grpc-timeout", std::to_string(budget_us) + "u");
  calls_.emplace(client_->Ask(path, message, more), Call{.deadline = deadline, .done = std::move(done), .join = join});
}

void GrpcLine::AskGzipped(const std::string& path, const Bytes& message, Deadline deadline, Done done) {
  if (!Prepare()) return done(Status(StatusCode::kUnavailable, "the server takes no more calls"));
  CancelLate();
  Bytes frame(1, '\1');  // The flag of a compressed message, followed by its big-endian size.
  for (const int shift : {24, 16, 8, 0}) frame.push_back(static_cast<char>(message.size() >> shift));
  const int32_t call = client_->Open(path, {{"grpc-encoding", "gzip"}});
  client_->SendBytes(call, frame + message);
  client_->HalfClose(call);
  calls_.emplace(call, Call{.deadline = deadline, .done = std::move(done)});
}

void GrpcLine::AskInOrder(const std::string& path, Bytes message, Done done) {
  if (!Prepare()) return done(Status(StatusCode::kUnavailable, "the server takes no more calls"));
  Lasting& lasting = lasting_[path];
  if (lasting.call == 0) lasting.call = client_->Open(path);
  client_->Send(lasting.call, message);
  lasting.waiting.push_back(std::move(done));
}

void GrpcLine::AskInBatch(Bytes command, Done done) {
  if (!Prepare()) return done(Status(StatusCode::kUnavailable, "the server takes no more calls"));
  if (batch_ == 0) batch_ = client_->Open(kBatchPath, forwarding_);
  to_batch_.emplace_back(++last_id_, std::move(command));
  batched_.emplace(last_id_, std::move(done));
}

void GrpcLine::CancelLate() {
  const Instant now = runtime_.clock.Now();
  std::vector<Done> told;
  for (auto& [id, call] : calls_) {
    if (call.done == nullptr || !call.deadline.PassedAt(now)) continue;
    client_->Cancel(id);
    told.push_back(std::exchange(call.done, nullptr));
  }
  for (const Done& done : told) done(Status(StatusCode::kUnknownOutcome, "no answer before the deadline"));
}

void GrpcLine::SendBatch() {
  if (to_batch_.empty()) return;
  tikvpb::BatchCommandsRequest batch;
  for (const auto& [id, command] : to_batch_) {
    batch.add_request_ids(id);
    ORRERY_ASSERT(batch.add_requests()->ParseFromString(command));
  }
  to_batch_.clear();
  client_->Send(batch_, batch.SerializeAsString());
}

void GrpcLine::Run() {
  while (true) {
    wanted_.Await([this] { return to_write_; });
    Result<std::unique_ptr<Stream>> stream =
        runtime_.streams.Connect(address_, Deadline::After(runtime_.clock.Now(), kConnectPatience));
    if (stream.ok()) {
      Fail(Status(StatusCode::kUnknownOutcome, "the connection ended: " + Talk(**stream).ToString()));
    } else {
      Fail(Status(StatusCode::kUnavailable, stream.status().ToString()));
    }
  }
}

void GrpcLine::Write(Stream& stream) {
  while (true) {
    to_write_ = false;
    SendBatch();
    const Bytes out = client_->Produce();
    if (!out.empty() && !stream.WriteAll(out, Deadline::After(runtime_.clock.Now(), kSilence)).ok()) {
      return stream.Close();  // The reader sees it.
    }
    wanted_.Await([this] { return to_write_; });
  }
}

Status GrpcLine::Talk(Stream& stream) {
  const Task writer = runtime_.domain.Spawn("grpc writer", [&] { Write(stream); });
  Bytes buffer(kReadBytes, '\0');
  bool asked = false;
  while (true) {
    const Result<size_t> got = stream.Read(buffer, Deadline::After(runtime_.clock.Now(), kSilence));
    if (got.code() == StatusCode::kTimeout) {
      if (std::exchange(asked, true)) return Silent();
      client_->Ping();
    } else {
      ORRERY_RETURN_IF_ERROR(got.status());
      if (*got == 0) return Status(StatusCode::kClosed, "the server hung up");
      asked = false;
      client_->Feed(ByteView(buffer).substr(0, *got));
      Collect();
    }
    to_write_ = true;  // Settings, windows and signs of life want an answer.
    wanted_.NotifyAll();
  }
}

void GrpcLine::Collect() {
  std::vector<std::pair<Done, Result<Bytes>>> ended;
  for (auto call = calls_.begin(); call != calls_.end();) {
    const auto each = call++;
    const GrpcTestClient::Call& heard = (*client_)[each->first];
    if (!heard.over) continue;
    CheckUnblamed(heard);
    const bool ok = HeaderOf(heard, "grpc-status") == "0";
    const bool is_refused = HeaderOf(heard, "grpc-status") == std::to_string(static_cast<int>(GrpcCode::kAborted));
    const StatusCode code = is_refused ? StatusCode::kConflict : StatusCode::kUnknownOutcome;
    const Join join = each->second.join;
    ORRERY_ASSERT_THAT(!ok || heard.messages.size() == 1 || (join != nullptr && !heard.messages.empty()),
                       "a successful call does not have exactly one response");
    if (each->second.done != nullptr)
      ended.emplace_back(std::move(each->second.done),
                         ok ? Result<Bytes>(join != nullptr ? join(heard.messages) : heard.messages.front())
                            : Status(code, "the call failed: " + HeaderOf(heard, "grpc-message")));
    client_->Forget(each->first);
    calls_.erase(each);
  }
  for (auto& [done, answer] : ended) done(std::move(answer));
  if (batch_ != 0) CollectBatch();
  std::vector<std::string> paths;
  for (const auto& [path, lasting] : lasting_) paths.push_back(path);
  for (const std::string& path : paths) CollectInOrder(path);
}

void GrpcLine::CollectBatch() {
  for (const Bytes& message : client_->TakeMessages(batch_)) {
    tikvpb::BatchCommandsResponse batch;
    ORRERY_ASSERT(batch.ParseFromString(message));
    ORRERY_ASSERT(batch.request_ids_size() == batch.responses_size());
    for (int i = 0; i < batch.responses_size(); ++i) {
      auto waiting = batched_.extract(batch.request_ids(i));
      ORRERY_ASSERT_THAT(!waiting.empty(), "a response to no request");
      answered_ = std::max(answered_, waiting.key());
      waiting.mapped()(batch.responses(i).SerializeAsString());
    }
  }
  const GrpcTestClient::Call& stream = (*client_)[batch_];
  if (!stream.over) return;
  CheckUnblamed(stream);
  // What was asked before something that was answered had come there, too.
  const bool in_order = HeaderOf(stream, "grpc-message") == kStopping;
  ORRERY_ASSERT_THAT(!in_order || batched_.empty() || batched_.begin()->first > answered_,
                     "a server that shut down gracefully left a request unanswered");
  client_->Forget(std::exchange(batch_, 0));
  to_batch_.clear();
  for (auto& [id, done] : std::exchange(batched_, {})) {
    done(Status(StatusCode::kUnknownOutcome, "the stream of batches ended"));
  }
}

void GrpcLine::CollectInOrder(const std::string& path) {
  Lasting& lasting = lasting_.at(path);
  for (Bytes& message : client_->TakeMessages(lasting.call)) {
    ORRERY_ASSERT_THAT(!lasting.waiting.empty(), "a response to no request");
    const Done done = std::move(lasting.waiting.front());
    lasting.waiting.pop_front();
    done(std::move(message));
  }
  if (!(*client_)[lasting.call].over) return;
  CheckUnblamed((*client_)[lasting.call]);
  client_->Forget(lasting.call);
  const std::deque<Done> left = std::move(lasting.waiting);
  lasting_.erase(path);
  for (const Done& done : left) done(Status(StatusCode::kUnknownOutcome, path + " ended"));
}

void GrpcLine::Fail(const Status& why) {
  // Whoever is told may ask again at once: on a new connection.
  std::vector<Done> told;
  for (auto& [id, call] : std::exchange(calls_, {})) {
    if (call.done != nullptr) told.push_back(std::move(call.done));
  }
  for (auto& [id, done] : std::exchange(batched_, {})) told.push_back(std::move(done));
  for (auto& [path, lasting] : std::exchange(lasting_, {})) {
    for (Done& done : lasting.waiting) told.push_back(std::move(done));
  }
  to_batch_.clear();
  batch_ = 0;
  to_write_ = false;
  NewClient();
  for (const Done& done : told) done(why);
}

}  // namespace orrery
