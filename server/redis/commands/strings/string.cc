#include "server/redis/commands/strings/string.h"

#include <algorithm>
#include <array>
#include <utility>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/member_rows.h"

namespace orrery {
namespace {

/// Of a string that is changed in parts. One that is written whole gets the largest pages.
constexpr size_t kSmallPageBytes = 4096;
constexpr TunableSize kStringPageBytes("size.redis.string_page_bytes", kSmallPageBytes);
/// A string stays in its record up to so many pages' worth: if it is changed in parts, and if it is written whole.
constexpr uint64_t kChangedInlinePages = 4;
constexpr uint64_t kWholeInlinePages = 256;
constexpr TunableSize kPagesPerScan("size.redis.string_pages", 64);
/// Other clients' commands do not wait for more.
constexpr uint64_t kSharedStringBytesMax = uint64_t{1} << 20;
constexpr std::array<char, kRedisPageBytesMax> kZeroPage = {};

/// For a long read, which only such a transaction can send in parts.
Status RequireOwnTransaction(RedisCall& call) {
  if (call.needs_own_transaction == nullptr) return call.transaction.Start().status();  // It fails if it is untimed.
  *call.needs_own_transaction = true;
  return RedisError("ERR the string is too long to be read beside other commands");
}

bool MayHavePages(const RedisCall& call, const Bytes& place) {
  return place.size() + 1 + 2 * sizeof(uint64_t) <= kRedisStemBytes && call.shared.HasVersion3();
}

Status CheckStringSize(const RedisCall& call, const Bytes& place, uint64_t size) {
  if (size <= kValueBytesMax || (size <= kRedisStringBytesMax && MayHavePages(call, place))) return Status::Ok();
  const Bytes words = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
  if (size > kRedisStringBytesMax) return RedisError(words + ": the limit is 512 MiB");
  if (call.shared.HasVersion3()) return RedisError(words + ": the limit is 8 MiB for a key with such a long name");
  return call.shared.VersionRefusal(
      words + ": more than 8 MiB needs `orrery ctl upgrade finalize`, and redis.simple_layout off");
}

}  // namespace

Result<RedisString> RedisString::Find(RedisCall& call, size_t index) {
  Bytes place = call.Place(index);
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(place));
  if (record && record->type != RedisType::kString) return RedisWrongType();
  return RedisString(call, std::move(place), std::move(record));
}

Status RedisString::Load(RedisCall& call, const Bytes& place, RedisRecord& record, size_t held_bytes) {
  if (!record.is_paged()) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(call.transaction.Hold(held_bytes + record.length));
  const RedisString string(call, place, record);
  record.value.reserve(record.length);
  return string.Visit(0, record.length, [&record](uint64_t, ByteView piece) {
    record.value.append(piece);
    return true;
  });
}

Status RedisString::Replace(RedisCall& call, const Bytes& place, RedisRecord record) {
  const uint64_t size = record.value.size();
  ORRERY_RETURN_IF_ERROR(CheckStringSize(call, place, size));
  record = {.expires_ms = record.expires_ms, .value = std::move(record.value)};
  if (size <= kWholeInlinePages * kStringPageBytes.Get() || !MayHavePages(call, place)) {
    return call.transaction.Put(place, record);
  }
  ORRERY_RETURN_IF_ERROR(call.transaction.Vacate(place));
  RedisString string(call, place, std::move(record));
  ORRERY_RETURN_IF_ERROR(string.MakePages(size, kRedisPageBytesMax));
  return string.Save();
}

Status RedisString::Visit(uint64_t begin, uint64_t end, FunctionRef<Result<bool>(uint64_t, ByteView)> visit) const {
  ORRERY_ASSERT(begin <= end && end <= size() && pages_.empty());
  if (!record_.is_paged()) return visit(begin, ByteView(record_.value).substr(begin, end - begin)).status();
  const uint64_t first = begin;
  bool goes_on = true;
  // Shows what lies from `begin` up to `until`: `bytes`, which stand at `offset`, and zeros behind them.
  const auto show = [&](uint64_t offset, ByteView bytes, uint64_t until) -> Status {
    while (goes_on && begin < std::min(until, end)) {
      if (begin - first > kSharedStringBytesMax) ORRERY_RETURN_IF_ERROR(RequireOwnTransaction(*call_));
      const bool is_stored = begin - offset < bytes.size();
      const ByteView rest = is_stored ? bytes.substr(begin - offset) : ByteView(kZeroPage.data(), kZeroPage.size());
      const ByteView piece = rest.substr(0, std::min(until, end) - begin);
      YieldAfterWork(WorkOfBytes(piece.size()));
      ORRERY_ASSIGN_OR_RETURN(goes_on, visit(begin, piece));
      begin += piece.size();
    }
    return Status::Ok();
  };
  const uint64_t page_bytes = record_.page_bytes;
  RedisRange range{.begin = PageRow(begin / page_bytes), .end = PageRow((end + page_bytes - 1) / page_bytes)};
  const size_t prefix = range.begin.size() - sizeof(uint64_t);
  // A search may end soon.
  for (range.limit = 1; goes_on && begin < end; range.limit = kPagesPerScan.Cap(range.limit * 4)) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, call_->transaction.Scan(range));
    for (const KeyValue& row : rows) {
      if (row.key.size() != prefix + sizeof(uint64_t)) return {StatusCode::kCorruption, "a string has a foreign row"};
      const uint64_t offset = NumberOf(ByteView(row.key).substr(prefix)) * page_bytes;
      ORRERY_RETURN_IF_ERROR(show(0, {}, offset));
      ORRERY_RETURN_IF_ERROR(show(offset, row.value, offset + page_bytes));
    }
    if (rows.size() < range.limit) return show(0, {}, end);
    range.begin = rows.back().key + '\0';
  }
  return Status::Ok();
}

Status RedisString::Tell(uint64_t begin, uint64_t end) const {
  RespWriter& reply = call_->reply;
  if (!record_.is_paged()) {
    reply.Bulk(ByteView(record_.value).substr(begin, end - begin));
    return Status::Ok();
  }
  constexpr uint64_t kBytesPerPart = uint64_t{256} << 10;
  uint64_t passed_on = begin;
  reply.BeginBulk(end - begin);
  const auto tell = [&](uint64_t offset, ByteView piece) -> Result<bool> {
    if (call_->outlet != nullptr && offset - passed_on >= kBytesPerPart) {
      ORRERY_RETURN_IF_ERROR(call_->outlet->PassOn(*call_));
      passed_on = offset;
    }
    reply.BulkPiece(piece);
    return reply.full() ? RedisReplyTooLarge(reply) : Result(true);
  };
  ORRERY_RETURN_IF_ERROR(Visit(begin, end, tell));
  reply.EndBulk();
  return Status::Ok();
}

Result<RedisString::Page*> RedisString::PageAt(uint64_t number) {
  const auto [page, is_new] = pages_.try_emplace(number);
  if (!is_new) return &page->second;
  ORRERY_RETURN_IF_ERROR(call_->transaction.Hold(pages_.size() * (record_.page_bytes + kRedisRowOverheadBytes)));
  if (number * record_.page_bytes < record_.length) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> row, call_->transaction.GetRow(PageRow(number)));
    page->second.bytes = std::move(row).value_or(Bytes());
  }
  return &page->second;
}

Result<Bytes> RedisString::Read(uint64_t offset, size_t count) {
  Bytes bytes(count, '\0');
  for (size_t i = 0; i < count && offset + i < size(); ++i) {
    if (!record_.is_paged()) {
      bytes[i] = record_.value[offset + i];
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(const Page* const page, PageAt((offset + i) / record_.page_bytes));
    const uint64_t at = (offset + i) % record_.page_bytes;
    if (at < page->bytes.size()) bytes[i] = page->bytes[at];
  }
  return bytes;
}

Status RedisString::PutPage(uint64_t number, ByteView bytes, bool may_exist) const {
  YieldAfterWork(WorkOfBytes(bytes.size()));
  bytes = bytes.substr(0, bytes.find_last_not_of('\0') + 1);
  if (!bytes.empty()) return call_->transaction.PutRow(PageRow(number), Bytes(bytes));
  return may_exist ? call_->transaction.EraseRow(PageRow(number)) : Status::Ok();
}

Status RedisString::MakePages(uint64_t size, uint64_t page_bytes) {
  constexpr uint64_t kSmallPagesMax = 16;  // Of the sizes that tests choose.
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call_->transaction.Start());
  const Bytes value = std::exchange(record_.value, Bytes());
  if (call_->shared.probes != nullptr) ORRERY_PROBE(*call_->shared.probes, "redis.string.paged");
  record_.incarnation = start.value();
  record_.length = value.size();
  record_.page_bytes = std::clamp<uint64_t>(size / kSmallPagesMax, kStringPageBytes.Get(), page_bytes);
  for (uint64_t number = 0; number * record_.page_bytes < value.size(); ++number) {
    const ByteView page = ByteView(value).substr(number * record_.page_bytes, record_.page_bytes);
    ORRERY_RETURN_IF_ERROR(PutPage(number, page, false));
  }
  return Status::Ok();
}

Status RedisString::Write(uint64_t offset, ByteView bytes) {
  const uint64_t new_size = std::max<uint64_t>(size(), offset + bytes.size());
  if (new_size > size()) ORRERY_RETURN_IF_ERROR(CheckStringSize(*call_, place_, new_size));
  if (!record_.is_paged() && new_size > kChangedInlinePages * kStringPageBytes.Get() && MayHavePages(*call_, place_)) {
    ORRERY_RETURN_IF_ERROR(MakePages(new_size, kSmallPageBytes));
  }
  const auto overwrite = [](Bytes& target, size_t at, ByteView piece) {
    target.resize(std::max(target.size(), at + piece.size()));
    target.replace(at, piece.size(), piece);
  };
  if (!record_.is_paged()) {
    ORRERY_RETURN_IF_ERROR(call_->transaction.Hold(new_size));
    overwrite(record_.value, offset, bytes);
    return Status::Ok();
  }
  while (!bytes.empty()) {
    const uint64_t at = offset % record_.page_bytes;
    const ByteView piece = bytes.substr(0, record_.page_bytes - at);
    ORRERY_ASSIGN_OR_RETURN(Page* const page, PageAt(offset / record_.page_bytes));
    overwrite(page->bytes, at, piece);
    page->is_changed = true;
    YieldAfterWork(WorkOfBytes(piece.size()));
    offset += piece.size();
    bytes.remove_prefix(piece.size());
  }
  record_.length = new_size;
  return Status::Ok();
}

Status RedisString::Save() {
  for (; !pages_.empty(); pages_.erase(pages_.begin())) {
    const auto& [number, page] = *pages_.begin();
    if (page.is_changed) ORRERY_RETURN_IF_ERROR(PutPage(number, page.bytes, true));
  }
  return call_->transaction.Put(place_, record_);
}

}  // namespace orrery
