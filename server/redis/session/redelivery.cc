#include "server/redis/session/redelivery.h"

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

/// Followed by the slot. Elements have rows of their own, so that reviews neither read nor rewrite them.
constexpr std::string_view kReceiptRows = "redis/.pops/r";
constexpr std::string_view kReceiptElementRows = "redis/.pops/e";

constexpr Duration kReceiptReviewPause = seconds(1);
constexpr uint64_t kReceiptRenewalMs = 3000;
constexpr uint64_t kReceiptLifetimeMs = 10'000;

struct PopReceipt {
  uint64_t renewed_ms = 0;
  bool left = false;
  uint32_t database = 0;
  Bytes key;

  Bytes Encode() const { return NumberBytes(renewed_ms) + (left ? 'l' : 'r') + RedisPlace(database, key); }
  /// nullopt: it is malformed. Any transactional client may have written the row.
  static std::optional<PopReceipt> Decode(ByteView row) {
    constexpr size_t kSideAt = sizeof(uint64_t);
    if (row.size() <= kSideAt) return std::nullopt;
    std::optional<RedisPlaceParts> parts = ParseRedisPlace(row.substr(kSideAt + 1));
    if (!parts || !parts->rest.empty()) return std::nullopt;
    return PopReceipt{NumberOf(row), row[kSideAt] == 'l', parts->database, std::move(parts->key)};
  }
  uint64_t AgeMs(uint64_t now_ms) const { return now_ms - std::min(renewed_ms, now_ms); }
};

Status EraseReceipt(RedisTransaction& transaction, const Bytes& slot) {
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  ORRERY_RETURN_IF_ERROR(transaction.EraseRow(Bytes(kReceiptRows) + slot));
  return transaction.EraseRow(Bytes(kReceiptElementRows) + slot);
}

}  // namespace

Status RedisPopConsumer::BeginPop(RedisTransaction& transaction) {
  recorded_ = false;
  return unconfirmed() ? EraseReceipt(transaction, slot_) : Status::Ok();
}

Status RedisPopConsumer::Record(RedisCall& call, size_t key, bool left, const Bytes& element) {
  const auto matches = [&](const std::string& prefix) { return call[key].starts_with(prefix); };
  if (std::ranges::none_of(redelivery_.prefixes_, matches)) return Status::Ok();
  RedisTransaction& transaction = call.transaction;
  const RedisTransaction::Restriction unrestricted(transaction, nullptr);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction.Start());
  // The slot is reused, because each new one would leave a deleted row for reviews to step over.
  if (slot_.empty()) slot_ = NumberBytes(start.value());
  recorded_ = true;
  transaction.AllowOnFullDisk();  // As any pop: it only moves the element.
  const PopReceipt receipt{PhysicalMs(start), left, call.choices.database, call[key]};
  ORRERY_RETURN_IF_ERROR(transaction.PutRow(Bytes(kReceiptRows) + slot_, receipt.Encode()));
  return transaction.PutRow(Bytes(kReceiptElementRows) + slot_, element);
}

void RedisPopConsumer::EndPop(const Status& outcome) {
  // The client gets an error instead of the element, so its next command must not confirm anything.
  if (outcome.code() == StatusCode::kUnknownOutcome) return Abandon();
  if (!outcome.ok()) return;
  if (recorded_) {
    redelivery_.held_.insert(slot_);
  } else {
    redelivery_.held_.erase(slot_);
  }
}

void RedisPopConsumer::Confirm() {
  const auto erase = [this](RedisTransaction& transaction) { return EraseReceipt(transaction, slot_); };
  if (!redelivery_.service_.Atomically({}, erase).ok()) return Abandon();
  redelivery_.held_.erase(slot_);
}

void RedisPopConsumer::Abandon() {
  redelivery_.held_.erase(std::exchange(slot_, {}));
}

RedisRedelivery::RedisRedelivery(RedisService& service, std::vector<std::string> prefixes)
    : service_(service),
      prefixes_(std::move(prefixes)),
      reviewing_(service.runtime().domain.Spawn("redis redelivery", [this] { Run(); })) {}

void RedisRedelivery::Run() {
  Runtime& runtime = service_.runtime();
  // lint: allow(retry_loop) This is periodic work. Its deadline only bounds one round.
  while (true) {
    runtime.scheduler.SleepFor(kReceiptReviewPause);
    std::vector<Bytes> expired;
    // Whatever fails here is tried again in the next round.
    service_.Atomically({}, [&](RedisTransaction& transaction) { return Review(transaction, expired); }).IgnoreError();
    const Deadline next_review = Deadline::After(runtime.clock.Now(), kReceiptReviewPause);
    for (const Bytes& slot : expired) {
      std::optional<Bytes> key;
      const Status status = service_.Atomically({}, [&](RedisTransaction& transaction) -> Status {
        ORRERY_ASSIGN_OR_RETURN(key, PushBack(transaction, slot));
        return Status::Ok();
      });
      if (status.ok() && key) {
        ORRERY_PROBE(runtime.probes, "redis.pop.redelivered");
        ORRERY_LOG(runtime.log, LogLevel::kInfo, "redis", "returned an unconfirmed element to the list '{}'",
                   Printable(*key));
      }
      if (next_review.PassedAt(runtime.clock.Now())) break;
    }
  }
}

Status RedisRedelivery::Review(RedisTransaction& transaction, std::vector<Bytes>& expired) const {
  expired.clear();
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
  const RedisRange receipts{.begin = Bytes(kReceiptRows), .end = Bytes(kReceiptRows) + '\xff'};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, transaction.Scan(receipts));
  transaction.AllowOnFullDisk();
  for (const KeyValue& row : rows) {
    YieldAfterWork(WorkOfBytes(row.value.size()));
    std::optional<PopReceipt> receipt = PopReceipt::Decode(row.value);
    if (!receipt || receipt->AgeMs(now_ms) < kReceiptRenewalMs) continue;
    Bytes slot = row.key.substr(kReceiptRows.size());
    if (held_.contains(slot)) {
      receipt->renewed_ms = now_ms;
      ORRERY_RETURN_IF_ERROR(transaction.PutRow(row.key, receipt->Encode()));
    } else if (receipt->AgeMs(now_ms) >= kReceiptLifetimeMs) {
      expired.push_back(std::move(slot));
    }
  }
  return Status::Ok();
}

Result<std::optional<Bytes>> RedisRedelivery::PushBack(RedisTransaction& transaction, const Bytes& slot) const {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, transaction.GetRow(Bytes(kReceiptRows) + slot));
  std::optional<PopReceipt> receipt = PopReceipt::Decode(row.value_or(Bytes()));
  if (!receipt || receipt->AgeMs(now_ms) < kReceiptLifetimeMs) return std::optional<Bytes>();
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> element, transaction.GetRow(Bytes(kReceiptElementRows) + slot));
  ORRERY_RETURN_IF_ERROR(EraseReceipt(transaction, slot));
  if (!element) return std::optional<Bytes>();
  const RespCommand words = {receipt->left ? "lpush" : "rpush", receipt->key, *std::move(element)};
  RedisChoices choices{.database = receipt->database};
  RespWriter unused;
  RedisCall push{.command = *service_.shared().commands.Find(words.front()),
                 .words = words,
                 .client = 0,
                 .choices = choices,
                 .shared = service_.shared(),
                 .transaction = transaction,
                 .reply = unused};
  ORRERY_RETURN_IF_ERROR(push.command.run(push));
  return std::optional(std::move(receipt->key));
}

}  // namespace orrery
