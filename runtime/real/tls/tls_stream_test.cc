#include "runtime/real/tls/tls_stream.h"

#include <doctest/doctest.h>

#include <filesystem>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/test_folder.h"
#include "runtime/real/test_process.h"
#include "runtime/real/tls/test_certificates.h"
#include "runtime/runtime.h"

// The contract of streams is held against TLS, too: tests/contracts. Here is what only TLS has.

namespace orrery {
namespace {

struct Certificates {
  Certificates() { MakeTestCertificates(folder.path()); }
  TlsOptions Options(bool mutual) const {
    TlsOptions options{.certificate = folder.path() + "/certificate.pem", .key = folder.path() + "/key.pem"};
    if (mutual) options.ca = folder.path() + "/ca.pem";
    return options;
  }
  TestFolder folder;
};

RealOptions With(const TlsOptions& tls, uint64_t node) {
  RealOptions options{.cluster = ClusterId(1), .node = NodeId(node)};
  options.tls = tls;
  options.log.level = LogLevel::kError;
  return options;
}

/// Answers everybody with what they said.
class EchoService {
 public:
  explicit EchoService(const TlsOptions& tls) : process_(With(tls, 1)) {
    std::promise<std::string> bound;
    process_.Start([&bound](Runtime& runtime) { return std::make_unique<EchoNode>(runtime, bound); });
    address = bound.get_future().get();
  }

  std::string address;

 private:
  class EchoNode final : public Node {
   public:
    EchoNode(Runtime& runtime, std::promise<std::string>& bound)
        : listener_(std::move(runtime.streams.Listen("127.0.0.1:0")).value()) {
      bound.set_value(listener_->address());
      task_ = runtime.domain.Spawn("echo", [this] { Serve(); });
    }
    void RequestStop() override {}

   private:
    void Serve() {
      while (true) {
        Result<std::unique_ptr<Stream>> stream = listener_->Accept(Deadline::Never());
        if (!stream.ok()) return;
        char piece[100];
        const Result<size_t> got = (*stream)->Read(piece, Deadline::Never());
        if (got.ok()) (*stream)->WriteAll(ByteView(piece, *got), Deadline::Never()).IgnoreError();
        if (got.ok()) (*stream)->FinishWriting().IgnoreError();
      }
    }
    std::unique_ptr<StreamListener> listener_;
    Task task_;
  };
  TestProcess process_;
};

/// What is said to "hello", or why nothing is.
std::string Hello(const std::string& address, const TlsOptions& tls) {
  const std::unique_ptr<RealProcess> process = std::move(RealProcess::Create(With(tls, 2))).value();
  std::string heard;
  const Status ended = process->RunFiber([&](Runtime& runtime) {
    const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(20));
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream, runtime.streams.Connect(address, deadline));
    ORRERY_RETURN_IF_ERROR(stream->WriteAll("hello", deadline));
    char piece[200];
    while (true) {
      ORRERY_ASSIGN_OR_RETURN(const size_t got, stream->Read(piece, deadline));
      if (got == 0) return Status::Ok();
      heard.append(piece, got);
    }
  });
  if (!ended.ok()) return ended.ToString();
  return heard.empty() ? "it hangs up" : heard;
}

}  // namespace

TEST_CASE("TLS: only who has a certificate of the same authority is heard, where one is asked for") {
  const Certificates ours;
  const Certificates strangers;
  const EchoService strict(ours.Options(true));
  CHECK(Hello(strict.address, ours.Options(true)) == "hello");
  CHECK(Hello(strict.address, strangers.Options(false)).starts_with("CLOSED: TLS with "));
  CHECK(Hello(strict.address, strangers.Options(true)).find("certificate") != std::string::npos);
  const EchoService open(ours.Options(false));
  CHECK(Hello(open.address, strangers.Options(false)) == "hello");
}

TEST_CASE("TLS: who does not speak it is told, and others are served") {
  const Certificates ours;
  const EchoService service(ours.Options(false));
  CHECK(Hello(service.address, TlsOptions()) == "it hangs up");
  CHECK(Hello(service.address, ours.Options(false)) == "hello");
  const EchoService plain{TlsOptions()};
  CHECK(Hello(plain.address, ours.Options(false)).starts_with("CLOSED: TLS with "));
}

TEST_CASE("TLS: certificates are read again when their files change; bad ones change nothing") {
  const Certificates ours;
  const EchoService service(ours.Options(true));
  const TlsOptions before = ours.Options(true);
  CHECK(Hello(service.address, before) == "hello");
  const Certificates next;
  const auto put = [&](const char* name) {
    std::filesystem::copy_file(next.folder.path() + "/" + name, ours.folder.path() + "/" + name,
                               std::filesystem::copy_options::overwrite_existing);
  };
  put("key.pem");  // It belongs to another certificate.
  CHECK(RealProcess::Create(With(before, 3)).code() == StatusCode::kInvalidArgument);
  put("certificate.pem");
  put("ca.pem");
  const auto give_up = std::chrono::steady_clock::now() + seconds(20);
  while (Hello(service.address, next.Options(true)) != "hello") REQUIRE(std::chrono::steady_clock::now() < give_up);
}

TEST_CASE("TLS: a file that is missing or nonsense is named") {
  const Certificates ours;
  TlsOptions options = ours.Options(true);
  options.ca = "/nowhere/ca.pem";
  CHECK(RealProcess::Create(With(options, 1)).status().message().starts_with("TLS: /nowhere/ca.pem: "));
  options.certificate = options.key;
  CHECK(RealProcess::Create(With(options, 1)).status().message().find("key.pem") != std::string::npos);
}

}  // namespace orrery
