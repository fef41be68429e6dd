#include "faults/serve/gateway.h"

#include <algorithm>
#include <utility>

#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery::faults {
namespace {

constexpr size_t kGatewayReadBytes = size_t{16} << 10;

}  // namespace

struct Gateway::Link {
  uint64_t id = 0;
  std::unique_ptr<Stream> stream;  ///< Null while connecting.
  Bytes input;
  uint64_t output_without_credit = 0;
  bool half_closed = false;  ///< By the program.
  int directions_open = 2;
  bool gone = false;
  WaitQueue changed{"gateway: program"};
};

// The program's limit on file descriptors bounds the fibers.
Gateway::Gateway(Runtime& runtime, std::vector<std::string> addresses, std::vector<ClusterOutput>& output)
    : runtime_(runtime), addresses_(std::move(addresses)), output_(output), tasks_(runtime.domain, "links", SIZE_MAX) {}

Gateway::~Gateway() = default;

void Gateway::RequestStop() {
  runtime_.process.Exit(Status::Ok());
}

void Gateway::Inject(const ProgramInput& input) {
  using Kind = ProgramInput::Kind;
  if (input.kind == Kind::kOpen) return Open(input.connection, addresses_.at(input.amount));
  const auto found = links_.find(input.connection);
  if (found == links_.end()) return;
  const std::shared_ptr<Link> link = found->second;
  if (input.kind == Kind::kBytes) link->input += input.bytes;
  if (input.kind == Kind::kHalfClose) link->half_closed = true;
  if (input.kind == Kind::kCredit) link->output_without_credit -= std::min(link->output_without_credit, input.amount);
  if (input.kind == Kind::kReset) Drop(*link);
  link->changed.NotifyAll();
}

void Gateway::Open(uint64_t id, const std::string& address) {
  const auto link = std::make_shared<Link>();
  link->id = id;
  links_[id] = link;
  const bool spawned = tasks_.TrySpawn({"input", id}, [this, link, &address] { ForwardInput(link, address); });
  ORRERY_ASSERT(spawned);
}

void Gateway::ForwardInput(const std::shared_ptr<Link>& link, const std::string& address) {
  Result<std::unique_ptr<Stream>> stream = runtime_.streams.Connect(address, Deadline::Never());
  if (!stream.ok()) return Fail(*link, stream.status().message());
  if (link->gone) return;
  link->stream = std::move(stream).value();
  tasks_.Spawn({"output", link->id}, [this, link] { ForwardOutput(*link); });
  for (;;) {
    while (!link->gone && link->input.empty() && !link->half_closed) link->changed.Wait();
    if (link->gone) return;
    if (link->input.empty()) break;
    const Bytes bytes = std::exchange(link->input, {});
    if (!link->stream->WriteAll(bytes, Deadline::Never()).ok()) {
      // What the store wrote before it closed the connection, such as an error reply, is still delivered.
      while (!link->gone && link->directions_open == 2) link->changed.Wait();
      return Fail(*link);
    }
    output_.push_back({.kind = ClusterOutput::Kind::kDrained, .connection = link->id, .amount = bytes.size()});
  }
  link->stream->FinishWriting().IgnoreError();  // ForwardOutput reports a broken stream.
  if (--link->directions_open == 0) Drop(*link);
}

void Gateway::ForwardOutput(Link& link) {
  Bytes buffer(kGatewayReadBytes, '\0');
  for (;;) {
    while (!link.gone && link.output_without_credit >= kServeWindowBytes) link.changed.Wait();
    const Result<size_t> got = link.stream->Read(buffer, Deadline::Never());
    if (link.gone) return;
    if (!got.ok()) return Fail(link);
    if (*got == 0) break;
    link.output_without_credit += *got;
    output_.push_back({.kind = ClusterOutput::Kind::kBytes, .connection = link.id, .bytes = buffer.substr(0, *got)});
  }
  output_.push_back({.kind = ClusterOutput::Kind::kClose, .connection = link.id});
  link.changed.NotifyAll();
  if (--link.directions_open == 0) Drop(link);
}

void Gateway::Fail(Link& link, std::string_view connect_error) {
  if (link.gone) return;
  output_.push_back({.kind = ClusterOutput::Kind::kReset, .connection = link.id, .bytes = Bytes(connect_error)});
  Drop(link);
}

void Gateway::Drop(Link& link) {
  link.gone = true;
  if (link.stream != nullptr) link.stream->Close();
  link.changed.NotifyAll();
  links_.erase(link.id);
}

}  // namespace orrery::faults
