#include "bench/etcd_load.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <chrono>
#include <memory>
#include <queue>

#include "bench/etcd_kv.pb.h"
#include "cli/kv/kv_load.h"
#include "runtime/base/random.h"

namespace orrery::bench {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto kCallTimeout = std::chrono::seconds(10);

/// One client: at most one call under way.
struct Client {
  uint32_t index = 0;
  Clock::time_point due;
  std::unique_ptr<grpc::ClientContext> context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<etcd_bench::PutResponse>> put;
  std::unique_ptr<grpc::ClientAsyncResponseReader<etcd_bench::RangeResponse>> get;
  etcd_bench::PutResponse put_response;
  etcd_bench::RangeResponse get_response;
  grpc::Status status;
};

/// The clients that wait for their time, at a given rate.
struct LaterDue {
  bool operator()(const Client* a, const Client* b) const { return a->due > b->due; }
};

class EtcdLoad {
 public:
  EtcdLoad(const std::vector<std::string>& endpoints, const LoadOptions& options)
      : options_(options), random_(7), value_(options.value_bytes, 'v') {
    for (const std::string& endpoint : endpoints) {
      channels_.push_back(grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials()));
    }
    clients_.resize(options.clients);
  }

  LoadResult Run() {
    const Clock::time_point start = Clock::now();
    measured_from_ = start + Span(options_.warmup_seconds);
    end_ = measured_from_ + Span(options_.seconds);
    result_.ended = cli::SecondCounts(options_.seconds);
    gap_ = options_.rate > 0 ? Span(options_.clients / options_.rate) : Clock::duration(0);
    for (uint32_t i = 0; i < options_.clients; ++i) {
      clients_[i].index = i;
      clients_[i].due = start + gap_ * i / options_.clients;
      Begin(clients_[i]);
    }
    while (under_way_ > 0 || !waiting_.empty()) Turn();
    result_.seconds = options_.seconds;
    return std::move(result_);
  }

 private:
  static Clock::duration Span(double seconds) {
    return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  }

  void Begin(Client& client) {
    if (Clock::now() >= end_) return;
    if (gap_.count() == 0) client.due = Clock::now();
    if (client.due > Clock::now()) {
      waiting_.push(&client);
    } else {
      Send(client);
    }
  }

  template <class Request, class Response>
  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> Start(const std::string& path, const Request& request,
                                                                   Response& response, Client& client) {
    grpc::TemplatedGenericStub<Request, Response> stub(channels_[client.index % channels_.size()]);
    auto call = stub.PrepareUnaryCall(client.context.get(), path, request, &queue_);
    call->StartCall();
    call->Finish(&response, &client.status, &client);
    return call;
  }

  void Send(Client& client) {
    client.context = std::make_unique<grpc::ClientContext>();
    client.context->set_deadline(std::chrono::system_clock::now() + kCallTimeout);
    const std::string key = cli::BenchKey(random_.Below(options_.keys));
    if (options_.operation == "put") {
      etcd_bench::PutRequest request;
      request.set_key(key);
      request.set_value(value_);
      client.put = Start("/etcdserverpb.KV/Put", request, client.put_response, client);
    } else {
      etcd_bench::RangeRequest request;
      request.set_key(key);
      client.get = Start("/etcdserverpb.KV/Range", request, client.get_response, client);
    }
    ++under_way_;
  }

  void Turn() {
    void* tag = nullptr;
    bool ok = false;
    const Clock::duration wait = waiting_.empty() ? Clock::duration(kCallTimeout) : waiting_.top()->due - Clock::now();
    if (queue_.AsyncNext(&tag, &ok, std::chrono::system_clock::now() + wait) == grpc::CompletionQueue::GOT_EVENT)
      Finish(*static_cast<Client*>(tag));
    while (!waiting_.empty() && waiting_.top()->due <= Clock::now()) {
      Client* client = waiting_.top();
      waiting_.pop();
      Send(*client);
    }
  }

  void Finish(Client& client) {
    --under_way_;
    if (client.status.ok()) result_.ended.Add(Clock::now() - measured_from_);
    if (!client.status.ok()) {
      if (result_.errors++ == 0) result_.first_error = client.status.error_message();
    } else if (client.due >= measured_from_) {
      result_.latencies.Add(Clock::now() - client.due);
    }
    client.due += gap_;
    Begin(client);
  }

  LoadOptions options_;
  Random random_;
  std::string value_;
  std::vector<std::shared_ptr<grpc::Channel>> channels_;
  std::vector<Client> clients_;
  std::priority_queue<Client*, std::vector<Client*>, LaterDue> waiting_;
  grpc::CompletionQueue queue_;
  size_t under_way_ = 0;
  Clock::time_point measured_from_;
  Clock::time_point end_;
  Clock::duration gap_{};
  LoadResult result_;
};

}  // namespace

LoadResult LoadEtcd(const std::vector<std::string>& endpoints, const LoadOptions& options) {
  return EtcdLoad(endpoints, options).Run();
}

}  // namespace orrery::bench
