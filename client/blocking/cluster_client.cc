#include "client/blocking/cluster_client.h"

#include <algorithm>

#include "client/blocking/client_loop.h"
#include "client/feed/change_feed.h"

namespace orrery {
namespace {

using LoopClients = ClientLoop::Clients;
using ReadPage =
    std::function<Result<ScanResponse>(const Bytes& begin, const std::optional<Bytes>& end, uint32_t limit)>;

template <class Function>
auto RunOnLoop(ClientLoop& loop, const Function& function) {
  std::optional<std::invoke_result_t<Function, const LoopClients&>> result;
  loop.Run([&](const LoopClients& clients) {
    result.emplace(function(clients));
    if (result->code() != StatusCode::kTimeout) return;
    const std::string why = loop.ConnectErrors();
    if (!why.empty()) result.emplace(Status(StatusCode::kTimeout, "no answer in time" + why));
  });
  return *std::move(result);
}

Result<ClusterClient::Pairs> ScanPages(std::string_view begin, std::string_view end, size_t limit,
                                       const ReadPage& read) {
  ClusterClient::Pairs pairs;
  const std::optional<Bytes> bound = end.empty() ? std::nullopt : std::optional<Bytes>(end);
  for (Bytes next(begin); pairs.size() < limit && (!bound || next < *bound); next = pairs.back().first + '\0') {
    const auto wanted = static_cast<uint32_t>(std::min<size_t>(limit - pairs.size(), kScanPairsMax));
    ORRERY_ASSIGN_OR_RETURN(ScanResponse page, read(next, bound, wanted));
    for (KeyValue& pair : page.pairs) pairs.emplace_back(std::move(pair.key), std::move(pair.value));
    if (!page.more || page.pairs.empty()) break;
  }
  return pairs;
}

}  // namespace

struct ClusterClient::Impl {
  std::unique_ptr<ClientLoop> loop;
  std::chrono::milliseconds timeout;
  ClusterId cluster;
};

struct ClusterClient::Feed::Impl {
  std::shared_ptr<ClusterClient::Impl> client;
  std::unique_ptr<ChangeFeed> feed;  ///< Only data between calls, so any thread may destroy it.
};

struct ClusterClient::Transaction::Impl {
  Impl(std::shared_ptr<ClusterClient::Impl> of, std::unique_ptr<orrery::Transaction> begun)
      : client(std::move(of)), transaction(std::move(begun)) {}
  ~Impl() {
    client->loop->Run([this](const LoopClients&) { transaction.reset(); });
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  std::shared_ptr<ClusterClient::Impl> client;
  std::unique_ptr<orrery::Transaction> transaction;
};

ClusterClient ClientLoop::MakeClient(std::unique_ptr<ClientLoop> loop, std::chrono::milliseconds timeout,
                                     ClusterId cluster) {
  using Impl = ClusterClient::Impl;
  return ClusterClient(std::make_shared<Impl>(Impl{.loop = std::move(loop), .timeout = timeout, .cluster = cluster}));
}

Result<std::optional<std::string>> ClusterClient::Get(std::string_view key) const {
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) { return use.kv.Get(Bytes(key), use.deadline); });
}

Status ClusterClient::Put(std::string_view key, std::string_view value, std::chrono::seconds ttl) const {
  if (ttl.count() < 0) return Status(StatusCode::kInvalidArgument, "the TTL is negative");
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) {
    return use.kv.Put(Bytes(key), Bytes(value), use.deadline, static_cast<uint64_t>(ttl.count()));
  });
}

Status ClusterClient::Delete(std::string_view key) const {
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) { return use.kv.Delete(Bytes(key), use.deadline); });
}

Result<bool> ClusterClient::CompareAndSwap(std::string_view key, const std::optional<std::string>& expected,
                                           const std::optional<std::string>& desired) const {
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) -> Result<bool> {
    ORRERY_ASSIGN_OR_RETURN(const auto outcome, use.kv.CompareAndSwap(Bytes(key), expected, desired, use.deadline));
    return outcome.swapped;
  });
}

Result<ClusterClient::Pairs> ClusterClient::Scan(std::string_view begin, std::string_view end, size_t limit) const {
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) {
    return ScanPages(begin, end, limit, [&](const Bytes& from, const std::optional<Bytes>& to, uint32_t wanted) {
      return use.kv.Scan({.start = from, .end = to, .limit = wanted}, use.deadline);
    });
  });
}

Result<ClusterClient::Transaction> ClusterClient::Begin() const {
  ORRERY_ASSIGN_OR_RETURN(auto begun, RunOnLoop(*impl_->loop, [](const LoopClients& use) {
                            return use.transactions.Begin({}, use.deadline);
                          }));
  return Transaction(std::make_unique<Transaction::Impl>(impl_, std::move(begun)));
}

Status ClusterClient::Atomically(const std::function<Status(Transaction&)>& body) const {
  if (!body) return Status(StatusCode::kInvalidArgument, "the function given to Atomically is empty");
  ClientLoop& loop = *impl_->loop;
  const Duration give_up = loop.Now() + impl_->timeout;
  // Random pauses that grow with the contention: otherwise the losers' attempts keep everybody from committing.
  for (Duration pause = milliseconds(8);; pause = std::min<Duration>(pause * 3, impl_->timeout / 4)) {
    ORRERY_ASSIGN_OR_RETURN(Transaction transaction, Begin());
    Status status = body(transaction);
    if (status.ok() && transaction.impl_ != nullptr) status = transaction.Commit();
    if (status.code() != StatusCode::kConflict || loop.Now() >= give_up) return status;
    loop.PauseUpTo(pause);
  }
}

Result<ClusterClient::Feed> ClusterClient::Watch(const ClusterWatchOptions& options) const {
  FeedOptions wanted{.scope = {.prefix = options.prefix}, .snapshot = options.snapshot};
  ORRERY_RETURN_IF_ERROR(wanted.scope.Validate());
  return RunOnLoop(*impl_->loop, [&](const LoopClients& use) -> Result<Feed> {
    ORRERY_ASSIGN_OR_RETURN(wanted.cursor, options.cursor.empty() ? CheckMoment(use.pd, {}, use.deadline)
                                                                  : ParseFeedCursor(impl_->cluster, options.cursor));
    auto feed = std::make_unique<ChangeFeed>(use.transactions.regions(), use.rpc, use.pd, wanted);
    return Feed(std::make_unique<Feed::Impl>(Feed::Impl{.client = impl_, .feed = std::move(feed)}));
  });
}

ClusterClient::Feed::Feed(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClusterClient::Feed::Feed(Feed&&) noexcept = default;
ClusterClient::Feed& ClusterClient::Feed::operator=(Feed&&) noexcept = default;
ClusterClient::Feed::~Feed() = default;

Result<ClusterChanges> ClusterClient::Feed::Next() {
  if (impl_ == nullptr) return Status(StatusCode::kInvalidArgument, "the feed was moved from");
  ORRERY_ASSIGN_OR_RETURN(FeedBatch batch, RunOnLoop(*impl_->client->loop, [this](const LoopClients& use) {
                            return impl_->feed->Next(use.deadline);
                          }));
  ClusterChanges next;
  if (batch.checkpoint != Timestamp()) next.cursor = FeedCursor(impl_->client->cluster, impl_->feed->cursor());
  for (FeedEvent& event : batch.events) {
    using Kind = ClusterChange::Kind;
    const bool is_reset = event.kind == FeedEvent::Kind::kReset;
    next.changes.push_back({.kind = is_reset                              ? Kind::kReset
                                    : event.kind == FeedEvent::Kind::kPut ? Kind::kPut
                                                                          : Kind::kDelete,
                            .key = UserKeyAt(event.row_key, Keyspace()).value_or(""),
                            .value = std::move(event.value),
                            .end = is_reset ? UserKeyAt(event.end, Keyspace()).value_or("") : "",
                            .commit = event.commit.value(),
                            .start = event.start.value()});
  }
  return next;
}

ClusterClient::Transaction::Transaction(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClusterClient::Transaction::Transaction(Transaction&&) noexcept = default;
ClusterClient::Transaction& ClusterClient::Transaction::operator=(Transaction&&) noexcept = default;
ClusterClient::Transaction::~Transaction() = default;

template <class Function>
auto ClusterClient::Transaction::Run(const Function& function) {
  using Answer = std::invoke_result_t<Function, orrery::Transaction&, Deadline>;
  const Status ended(StatusCode::kInvalidArgument, "the transaction has ended, or was moved from");
  if (impl_ == nullptr) return Answer(ended);
  return RunOnLoop(*impl_->client->loop, [&](const LoopClients& use) {
    return impl_->transaction->open() ? function(*impl_->transaction, use.deadline) : Answer(ended);
  });
}

Result<std::optional<std::string>> ClusterClient::Transaction::Get(std::string_view key) {
  return Run([&](orrery::Transaction& inner, Deadline deadline) { return inner.Get(Bytes(key), deadline); });
}

Result<std::optional<std::string>> ClusterClient::Transaction::GetForUpdate(std::string_view key) {
  return Run([&](orrery::Transaction& inner, Deadline deadline) -> Result<std::optional<Bytes>> {
    ORRERY_RETURN_IF_ERROR(inner.LockKeys({Bytes(key)}, deadline));
    return inner.Get(Bytes(key), deadline);
  });
}

Result<ClusterClient::Pairs> ClusterClient::Transaction::Scan(std::string_view begin, std::string_view end,
                                                              size_t limit) {
  return Run([&](orrery::Transaction& inner, Deadline deadline) {
    const auto read = [&](const Bytes& from, const std::optional<Bytes>& to, uint32_t wanted) -> Result<ScanResponse> {
      ORRERY_ASSIGN_OR_RETURN(auto pairs, inner.Scan({.begin = from, .end = to, .limit = wanted}, deadline));
      const bool more = pairs.size() == wanted;
      return ScanResponse{.pairs = std::move(pairs), .more = more};
    };
    return ScanPages(begin, end, limit, read);
  });
}

Status ClusterClient::Transaction::Put(std::string_view key, std::string_view value) {
  return Run(
      [&](orrery::Transaction& inner, Deadline deadline) { return inner.Put(Bytes(key), Bytes(value), deadline); });
}

Status ClusterClient::Transaction::Delete(std::string_view key) {
  return Run([&](orrery::Transaction& inner, Deadline deadline) { return inner.Erase(Bytes(key), deadline); });
}

Status ClusterClient::Transaction::Commit() {
  Status status = Run([](orrery::Transaction& inner, Deadline deadline) { return inner.Commit(deadline).status(); });
  impl_.reset();
  return status;
}

}  // namespace orrery
