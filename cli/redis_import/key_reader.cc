#include "cli/redis_import/key_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <map>
#include <optional>

#include "api/limits.h"

namespace orrery::redis_import {
namespace {

constexpr int64_t kPageElementsMax = 1000;
constexpr int64_t kUnknownElementBytes = 16 << 10;
/// For sources before Redis 7, which report only the time that is left.
constexpr int64_t kExpiryToleranceMs = 2000;
constexpr std::pair<ByteView, ByteView> kSizeCommands[] = {{"string", "STRLEN"}, {"hash", "HLEN"}, {"set", "SCARD"},
                                                           {"zset", "ZCARD"},    {"list", "LLEN"}, {"stream", "XLEN"}};

using EntryId = std::pair<uint64_t, uint64_t>;

EntryId IdOf(const Reply& reply) {
  EntryId id;
  const char* end = reply.text.data() + reply.text.size();
  const char* dash = std::from_chars(reply.text.data(), end, id.first).ptr;
  if (dash != end) std::from_chars(dash + 1, end, id.second);
  return id;
}

Bytes TextOf(const EntryId& id) {
  return fmt::format("{}-{}", id.first, id.second);
}

Check Equal(Command command, std::string_view what, Reply expected) {
  return {std::move(command), what, [expected = std::move(expected)](const Reply& got) { return got == expected; }};
}

/// Whether `got` has those of the named fields that `expected` has.
bool SameFields(const Reply& expected, const Reply& got, std::initializer_list<ByteView> names) {
  return std::ranges::all_of(names,
                             [&](ByteView n) { return expected.Field(n).null || expected.Field(n) == got.Field(n); });
}

/// Compares two arrays part by part.
template <class Same>
Check EachEqual(Command command, std::string_view what, std::vector<Reply> expected, Same same) {
  return {std::move(command), what, [expected = std::move(expected), same](const Reply& got) {
            return std::ranges::equal(expected, got.parts, same);
          }};
}

Command WithParts(Command command, const Reply& array) {
  for (const Reply& part : array.parts) command.push_back(part.text);
  return command;
}

bool SameScore(const Reply& a, const Reply& b) {
  return !b.null && std::strtod(a.text.c_str(), nullptr) == std::strtod(b.text.c_str(), nullptr);
}

}  // namespace

std::vector<Command> KeyReader::Requests() const {
  if (stage_ == Stage::kType) return {{"TYPE", key_}, {"PTTL", key_}, {"PEXPIRETIME", key_}};
  std::vector<Command> requests;
  if (stage_ == Stage::kSize) {
    requests = {{size_command_, key_}};
    if (type_ != "string") requests.push_back({"MEMORY", "USAGE", key_});
    if (type_ == "stream") requests.insert(requests.end(), {{"XINFO", "STREAM", key_}, {"XINFO", "GROUPS", key_}});
    return requests;
  }
  if (stage_ == Stage::kConsumers) {
    for (const Reply& group : groups_.parts) requests.push_back({"XINFO", "CONSUMERS", key_, group.Field("name").text});
    return requests;
  }
  if (stage_ == Stage::kFieldExpiries) return {ReadOfFieldExpiries()};
  const Bytes count = std::to_string(page_size_);
  if (type_ == "string") return {ReadOfString()};
  if (type_ == "list") return {{"LRANGE", key_, std::to_string(offset_), std::to_string(offset_ + page_size_ - 1)}};
  if (type_ != "stream") {
    return {{type_ == "hash" ? "HSCAN" : type_ == "set" ? "SSCAN" : "ZSCAN", key_, cursor_, "COUNT", count}};
  }
  const Bytes& last = stream_.Field("last-generated-id").text;
  requests = {{"XRANGE", key_, cursor_, last, "COUNT", count}};
  for (const Reply& group : groups_.parts) {
    requests.push_back({"XPENDING", key_, group.Field("name").text, cursor_, last, count});
  }
  return requests;
}

/// One that no command can carry is copied in parts.
Command KeyReader::ReadOfString() const {
  if (size_ <= static_cast<int64_t>(kValueBytesMax)) return {"GET", key_};
  return {"GETRANGE", key_, std::to_string(offset_), std::to_string(offset_ + kPageBytes - 1)};
}

Command KeyReader::ReadOfFieldExpiries() const {
  Command read = {"HPEXPIRETIME", key_, "FIELDS", std::to_string(fields_[1].parts.size() / 2)};
  for (size_t i = 0; i < fields_[1].parts.size(); i += 2) read.push_back(fields_[1][i].text);
  return read;
}

int64_t KeyReader::ExpectedBytes() const {
  if (stage_ != Stage::kContent && stage_ != Stage::kFieldExpiries) return static_cast<int64_t>(key_.size());
  if (type_ == "string") return size_ <= static_cast<int64_t>(kValueBytesMax) ? size_ : kPageBytes;
  return std::min(bytes_, kPageBytes);
}

Result<Page> KeyReader::Accept(std::span<const Reply> replies) {
  const Stage stage = std::exchange(stage_, Stage::kDone);
  for (size_t i = 0; i < replies.size(); ++i) {
    const bool optional = (stage == Stage::kType && i == 2) || (stage == Stage::kSize && i == 1) ||
                          (stage == Stage::kFieldExpiries && replies[i].text.starts_with("ERR unknown command"));
    if (replies[i].error && !optional) return Status(StatusCode::kConflict, "the source replied " + replies[i].text);
  }
  Page page;
  if (stage == Stage::kType) {
    ORRERY_RETURN_IF_ERROR(AcceptType(replies));
  } else if (stage == Stage::kSize) {
    AcceptSize(replies);
  } else if (stage == Stage::kConsumers) {
    Begin(page);
    AcceptGroups(replies, page);
    begun_ = true;
    stage_ = Stage::kContent;
  } else if (stage == Stage::kContent && type_ == "hash" && !replies[0][1].parts.empty()) {
    fields_ = replies[0];
    stage_ = Stage::kFieldExpiries;
  } else if (!replies[0].null) {
    if (!begun_) Begin(page);
    if (stage == Stage::kFieldExpiries ? AcceptFieldExpiries(replies[0], page)
        : type_ == "stream"            ? AcceptEntries(replies, page)
                                       : AcceptMembers(replies[0], page)) {
      Finish(page);
    } else {
      stage_ = Stage::kContent;
    }
    page.repeatable = !begun_ || (type_ != "list" && type_ != "stream");
    begun_ = true;
  }
  return page;
}

Status KeyReader::AcceptType(std::span<const Reply> replies) {
  type_ = replies[0].text;
  exact_expiry_ = !replies[2].error;
  expires_ms_ = replies[exact_expiry_ ? 2 : 1].Number();
  if (type_ == "none" || expires_ms_ == -2) return Status::Ok();
  if (!exact_expiry_ && expires_ms_ >= 0) {
    expires_ms_ += std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  }
  for (const auto& [type, command] : kSizeCommands) {
    if (type == type_) size_command_ = command;
  }
  if (size_command_.empty()) return {StatusCode::kConflict, "the type " + type_ + " is not supported"};
  stage_ = Stage::kSize;
  return Status::Ok();
}

void KeyReader::AcceptSize(std::span<const Reply> replies) {
  size_ = replies[0].Number();
  stage_ = type_ == "stream" ? Stage::kConsumers : Stage::kContent;
  if (type_ == "string") return;
  bytes_ = replies[1].Number() > 0 ? replies[1].Number() : size_ * kUnknownElementBytes;
  // Every row of a collection repeats the key.
  const int64_t element_bytes = 1 + static_cast<int64_t>(key_.size()) + bytes_ / std::max<int64_t>(size_, 1);
  page_size_ = std::clamp<int64_t>(kPageBytes / element_bytes, 1, kPageElementsMax);
  if (type_ != "stream") return;
  stream_ = replies[2];
  groups_ = replies[3];
}

void KeyReader::Begin(Page& page) const {
  if (type_ != "string") page.writes.push_back({"DEL", key_});
  page.checks.push_back(Equal({"TYPE", key_}, "missing, or of another type", {.text = type_}));
  if (type_ != "string" || size_ > static_cast<int64_t>(kValueBytesMax))
    page.checks.push_back(Equal({size_command_, key_}, "another size", {.text = std::to_string(size_)}));
  const int64_t tolerance = exact_expiry_ || expires_ms_ < 0 ? 0 : kExpiryToleranceMs;
  page.checks.push_back({{"PEXPIRETIME", key_}, "another expiry", [tolerance, at = expires_ms_](const Reply& got) {
                           return (got.Number() < 0) == (at < 0) && std::abs(got.Number() - at) <= tolerance;
                         }});
}

void KeyReader::Finish(Page& page) const {
  if (type_ == "stream") {
    Command restore = {"XSETID", key_, stream_.Field("last-generated-id").text};
    if (const Reply& added = stream_.Field("entries-added"); !added.null) {
      restore.insert(restore.end(),
                     {"ENTRIESADDED", added.text, "MAXDELETEDID", stream_.Field("max-deleted-entry-id").text});
    }
    page.writes.push_back(std::move(restore));
    page.checks.push_back({{"XINFO", "STREAM", key_}, "other stream counters", [stream = stream_](const Reply& got) {
                             return SameFields(stream, got, {"last-generated-id", "entries-added"});
                           }});
  }
  if (expires_ms_ >= 0) page.writes.push_back({"PEXPIREAT", key_, std::to_string(expires_ms_)});
}

bool KeyReader::AcceptMembers(const Reply& reply, Page& page) {
  if (type_ == "string") {
    const Command read = ReadOfString();
    page.checks.push_back(Equal(read, "another value", reply));
    if (offset_ == 0) page.writes.push_back({"SET", key_, reply.text});
    if (read.front() == "GET") return true;
    // The last byte comes first, so that a target which cannot hold it refuses the key at once.
    if (offset_ == 0) page.writes.push_back({"SETRANGE", key_, std::to_string(size_ - 1), Bytes(1, '\0')});
    if (offset_ > 0) page.writes.push_back({"SETRANGE", key_, std::to_string(offset_), reply.text});
    offset_ += kPageBytes;
    return offset_ >= size_;
  }
  if (type_ == "list") {
    if (!reply.parts.empty()) page.writes.push_back(WithParts({"RPUSH", key_}, reply));
    page.checks.push_back(Equal({"LRANGE", key_, std::to_string(offset_), std::to_string(offset_ + page_size_ - 1)},
                                "other elements", reply));
    offset_ += page_size_;
    return offset_ >= size_;
  }
  cursor_ = reply[0].text;
  const Reply& members = reply[1];
  if (members.parts.empty()) return cursor_ == "0";
  if (type_ == "set") {
    page.writes.push_back(WithParts({"SADD", key_}, members));
    page.checks.push_back(Equal(WithParts({"SMISMEMBER", key_}, members), "other members",
                                {.parts = std::vector(members.parts.size(), Reply{.text = "1"})}));
    return cursor_ == "0";
  }
  const bool hash = type_ == "hash";
  Command write = {hash ? "HSET" : "ZADD", key_};
  Command read = {hash ? "HMGET" : "ZMSCORE", key_};
  std::vector<Reply> values;
  for (size_t i = 0; i < members.parts.size(); i += 2) {
    write.insert(write.end(), {members[hash ? i : i + 1].text, members[hash ? i + 1 : i].text});
    read.push_back(members[i].text);
    values.push_back(members[i + 1]);
  }
  page.writes.push_back(std::move(write));
  page.checks.push_back(hash ? Equal(std::move(read), "other fields or values", {.parts = std::move(values)})
                             : EachEqual(std::move(read), "other members or scores", std::move(values), SameScore));
  return cursor_ == "0";
}

/// `reply` is an error if the source is older than Redis 7.4.
bool KeyReader::AcceptFieldExpiries(const Reply& reply, Page& page) {
  const bool is_last = AcceptMembers(fields_, page);
  std::map<int64_t, Reply> by_expiry;
  for (size_t i = 0; i < reply.parts.size(); ++i) {
    // A field that has gone since its page was read gets a time in the past.
    if (reply[i].Number() != -1) by_expiry[std::max<int64_t>(reply[i].Number(), 1)].parts.push_back(fields_[1][2 * i]);
  }
  for (const auto& [at, fields] : by_expiry) {
    page.writes.push_back(
        WithParts({"HPEXPIREAT", key_, std::to_string(at), "FIELDS", std::to_string(fields.parts.size())}, fields));
  }
  // A target that lacks the command has no expiries.
  const auto holds = [reply, has_none = by_expiry.empty()](const Reply& got) {
    const auto is_none = [](const Reply& expiry) { return expiry.Number() == -1; };
    return has_none ? std::ranges::all_of(got.parts, is_none) : got == reply;
  };
  page.checks.push_back({ReadOfFieldExpiries(), "other expiries of fields", holds, true});
  fields_ = {};
  return is_last;
}

void KeyReader::AcceptGroups(std::span<const Reply> consumers, Page& page) {
  // The only way to create an empty stream without using up an id.
  page.writes.push_back({"XGROUP", "CREATE", key_, "import", "0", "MKSTREAM"});
  page.writes.push_back({"XGROUP", "DESTROY", key_, "import"});
  const auto same = [](const Reply& a, const Reply& b) {
    return SameFields(a, b, {"name", "pending", "last-delivered-id"});
  };
  page.checks.push_back(EachEqual({"XINFO", "GROUPS", key_}, "other groups", groups_.parts, same));
  for (size_t i = 0; i < consumers.size(); ++i) {
    const Bytes& name = groups_[i].Field("name").text;
    Command create = {"XGROUP", "CREATE", key_, name, groups_[i].Field("last-delivered-id").text};
    if (const Reply& read = groups_[i].Field("entries-read"); !read.null)
      create.insert(create.end(), {"ENTRIESREAD", read.text});
    page.writes.push_back(std::move(create));
    for (const Reply& consumer : consumers[i].parts) {
      page.writes.push_back({"XGROUP", "CREATECONSUMER", key_, name, consumer.Field("name").text});
    }
    page.checks.push_back(EachEqual({"XINFO", "CONSUMERS", key_, name}, "other consumers", consumers[i].parts, same));
  }
}

void KeyReader::AcceptPending(const Bytes& group, const std::vector<Reply>& pending, Page& page) const {
  if (pending.empty()) return;
  // Each command is a transaction, so entries that were delivered together are claimed together.
  std::map<std::array<Bytes, 3>, std::vector<Bytes>> deliveries;
  for (const Reply& p : pending) deliveries[{p[1].text, p[2].text, p[3].text}].push_back(p[0].text);
  for (const auto& [delivery, ids] : deliveries) {
    Command claim = {"XCLAIM", key_, group, delivery[0], "0"};
    claim.insert(claim.end(), ids.begin(), ids.end());
    claim.insert(claim.end(), {"IDLE", delivery[1], "RETRYCOUNT", delivery[2], "FORCE", "JUSTID"});
    page.writes.push_back(std::move(claim));
  }
  page.checks.push_back(EachEqual(
      {"XPENDING", key_, group, pending.front()[0].text, pending.back()[0].text, std::to_string(pending.size())},
      "other pending entries", pending,
      [](const Reply& a, const Reply& b) { return a[0] == b[0] && a[1] == b[1] && a[3] == b[3]; }));
}

bool KeyReader::AcceptEntries(std::span<const Reply> replies, Page& page) {
  // The page ends where the first of the full replies does.
  const EntryId last = IdOf(stream_.Field("last-generated-id"));
  EntryId end = last;
  for (const Reply& reply : replies) {
    if (std::ssize(reply.parts) >= page_size_) end = std::min(end, IdOf(reply.parts.back()[0]));
  }
  std::vector<std::vector<Reply>> lists(replies.size());
  std::map<EntryId, const Reply*> entries;  // Null: pending, but deleted. XCLAIM needs a placeholder for it.
  for (size_t i = 0; i < replies.size(); ++i) {
    for (const Reply& item : replies[i].parts) {
      if (IdOf(item[0]) > end) break;
      lists[i].push_back(item);
      entries.emplace(IdOf(item[0]), i == 0 ? &item[1] : nullptr);
    }
  }
  std::vector<Command> removals;
  const Reply placeholder{.parts = std::vector<Reply>(2)};
  int64_t placeholders = 0;
  for (const auto& [id, fields] : entries) {
    const Command add = {"XADD", key_, TextOf(id)};
    page.writes.push_back(WithParts(add, fields != nullptr ? *fields : placeholder));
    if (fields != nullptr) {
      ++offset_;
    } else if (offset_ > 0) {
      removals.push_back({"XDEL", key_, TextOf(id)});
    } else {
      ++placeholders;
    }
  }
  // Unlike XDEL, trimming leaves the greatest deleted id alone.
  if (placeholders > 0) removals.push_back({"XTRIM", key_, "MAXLEN", std::to_string(offset_)});
  for (size_t i = 1; i < lists.size(); ++i) AcceptPending(groups_[i - 1].Field("name").text, lists[i], page);
  page.writes.insert(page.writes.end(), removals.begin(), removals.end());
  page.checks.push_back(Equal({"XRANGE", key_, cursor_, TextOf(end), "COUNT", std::to_string(page_size_)},
                              "other entries", {.parts = std::move(lists[0])}));
  cursor_ = TextOf(end.second == UINT64_MAX ? EntryId(end.first + 1, 0) : EntryId(end.first, end.second + 1));
  return end == last;
}

}  // namespace orrery::redis_import
