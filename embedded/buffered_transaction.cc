#include "embedded/buffered_transaction.h"

#include <utility>

#include "api/keys/txn_value.h"
#include "api/limits.h"
#include "embedded/families.h"
#include "embedded/layout.h"
#include "runtime/fiber/long_work.h"

namespace orrery::embedded {

Result<std::optional<Bytes>> BufferedTransaction::Get(EngineReader& reader, ByteView key) const {
  YieldAfterWork(2);
  const BufferedWrite* const write = buffer_.Find(Bytes(key));
  if (write == nullptr) return ReadValue(reader, moment_, key);
  if (write->kind != BufferedWrite::Kind::kPut) return std::optional<Bytes>();
  return std::optional<Bytes>(RowOfPayload(write->value).value);
}

std::unique_ptr<EngineIterator> BufferedTransaction::Walk(EngineReader& reader, const Bounds& bounds) const {
  return WalkWritten(WalkRows(reader, moment_, bounds), buffer_, bounds);
}

Status BufferedTransaction::Count(ByteView key, ByteView value) {
  YieldAfterWork(WorkOfBytes(key.size() + value.size()));
  if (!key.starts_with(kReservedPrefix)) {
    ORRERY_RETURN_IF_ERROR(ValidateKey(key));
    ORRERY_RETURN_IF_ERROR(ValidateTxnValue(key, value));
  }
  if (bytes_ + key.size() + value.size() > kBytesMax) {
    return Status(StatusCode::kTooLarge,
                  "transaction has more than " + std::to_string(kBytesMax >> 20) + " MiB of keys and values");
  }
  bytes_ += key.size() + value.size();
  return Status::Ok();
}

Status BufferedTransaction::Put(ByteView key, ByteView value, uint64_t expires_ms) {
  ORRERY_RETURN_IF_ERROR(Count(key, value));
  buffer_.Put(Bytes(key), EncodePayload(expires_ms, value));
  return Status::Ok();
}

Status BufferedTransaction::Erase(ByteView key) {
  ORRERY_RETURN_IF_ERROR(Count(key, ByteView()));
  buffer_.Erase(Bytes(key));
  return Status::Ok();
}

Status BufferedTransaction::RelyOn(ByteView key) {
  ORRERY_RETURN_IF_ERROR(Count(key, ByteView()));
  relies_on_.emplace(key);
  return Status::Ok();
}

void BufferedTransaction::ReturnTo(size_t savepoint) {
  ORRERY_ASSERT(savepoint <= buffer_.Save());
  while (buffer_.Save() > savepoint) {
    buffer_.ReturnTo(buffer_.Save() - 1);
    YieldAfterWork();
  }
}

void BufferedTransaction::Squash(size_t savepoint, FunctionRef<void(ByteView, ByteView)> freed) {
  buffer_.Squash(savepoint, [&](ByteView key, ByteView payload) {
    const ByteView value = payload.empty() ? payload : RowOfPayload(payload).value;
    bytes_ -= key.size() + value.size();
    freed(key, value);
  });
}

Write BufferedTransaction::ToWrite() const {
  Write write{.seen = moment_, .relies_on = std::vector<Bytes>()};
  write.relies_on->reserve(relies_on_.size());
  for (const Bytes& key : relies_on_) {
    YieldAfterWork(WorkOfBytes(key.size()));
    write.relies_on->push_back(key);
  }
  write.changes.reserve(buffer_.writes().size());
  for (const auto& [key, buffered] : buffer_.writes()) {
    YieldAfterWork(WorkOfBytes(key.size() + buffered.value.size()));
    Change change{.key = key, .payload = std::nullopt};
    if (buffered.kind == BufferedWrite::Kind::kPut) change.payload = buffered.value;
    write.changes.push_back(std::move(change));
  }
  return write;
}

Write BufferedTransaction::Take() {
  Write write = ToWrite();
  ReturnTo(0);
  for (; !relies_on_.empty(); relies_on_.erase(relies_on_.begin())) YieldAfterWork();
  return write;
}

}  // namespace orrery::embedded
