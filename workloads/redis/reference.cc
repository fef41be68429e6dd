#include "workloads/redis/reference.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "runtime/fiber/fiber.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/hash.h"
#include "server/redis/commands/shared.h"
#include "server/redis/session/all_commands.h"
#include "workloads/redis/invariants/expiry_check.h"
#include "workloads/redis/invariants/row_check.h"

namespace orrery {
namespace {

/// A count that exceeds the size of every collection of the workload.
constexpr char kCountOfAll[] = "10000";

bool IsSample(const RedisWords& words) {
  return words[0] == "SRANDMEMBER" || words[0] == "HRANDFIELD" || words[0] == "ZRANDMEMBER";
}

bool PopsOne(const RedisWords& words) {
  return words[0] == "SPOP" && words.size() == 2;
}

/// The command that returns everything from which `words` chooses; empty if its reply is determined.
RedisWords ListingOf(RedisWords words) {
  if (words[0] == "RANDOMKEY") return {"KEYS", "*"};
  if (PopsOne(words)) return {"SMEMBERS", words[1]};
  if (const size_t cursor = CursorIndex(words); cursor != 0) {
    words[cursor] = "0";
    words.at(cursor + 2) = kCountOfAll;
    return words;
  }
  if (!IsSample(words)) return {};
  words.resize(std::max<size_t>(words.size(), 3));
  words[2] = kCountOfAll;
  return words;
}

void AppendLeaves(const RedisAnswer& reply, RedisWords& leaves) {
  if (reply.kind == RedisAnswer::Kind::kText) leaves.push_back(reply.text);
  for (const RedisAnswer& part : reply.parts) AppendLeaves(part, leaves);
}

/// Lua holds integers as doubles, and returns one that is out of range as the least integer.
void RoundAsInLua(RedisAnswer& reply) {
  const auto number = static_cast<double>(reply.number);
  reply.number = number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
  for (RedisAnswer& part : reply.parts) RoundAsInLua(part);
}

const RedisCommand& CommandOf(const RedisShared& shared, const RedisWords& words) {
  const RedisCommand* command = shared.commands.Find(ToLower(words[0]));
  ORRERY_ASSERT_THAT(command != nullptr && command->run != nullptr && command->TakesWords(words.size()),
                     DescribeRedisWords(words));
  return *command;
}

/// Of two replies to TIME. The microseconds depend on other clients, and JudgeSequential checks them.
bool IsSameMillisecond(const RedisAnswer& one, const RedisAnswer& other) {
  const auto millisecond = [](const RedisAnswer& time) {
    return ParseInteger(time.parts[1].text).value_or(-1000) / 1000;
  };
  return one.parts[0] == other.parts[0] && millisecond(one) == millisecond(other);
}

}  // namespace

size_t CursorIndex(const RedisWords& words) {
  if (words[0] == "SCAN") return 1;
  return words[0].ends_with("SCAN") ? 2 : 0;
}

std::string DescribeRedisWords(const RedisWords& words) {
  std::string line;
  for (const Bytes& word : words) line += (line.empty() ? "" : " ") + (word.empty() ? "\"\"" : Printable(word));
  return line;
}

std::vector<RedisWords> ChosenElements(const RedisWords& words, const RedisAnswer& reply) {
  const bool page = CursorIndex(words) != 0 && reply.parts.size() == 2;
  RedisWords leaves;
  AppendLeaves(page ? reply.parts[1] : reply, leaves);
  const bool pairs =
      words[0] == "ZSCAN" || (words[0] == "HSCAN" && words.back() != "NOVALUES") || words.back().starts_with("WITH");
  std::vector<RedisWords> elements;
  for (size_t i = 0; i < leaves.size(); ++i) {
    if (!pairs || i % 2 == 0) elements.emplace_back();
    elements.back().push_back(leaves[i]);
  }
  return elements;
}

/// One transaction.
class RedisReference::Execution {
 public:
  Execution(RedisReference& reference, int protocol, uint64_t now_ms)
      : shared_(*reference.shared_),
        transaction_(reference.storage_, Deadline::Never()),
        protocol_(protocol),
        now_ms_(now_ms),
        layout_(reference.layout_) {
    SetEarly(false);
    reference.storage_.set_now_ms(now_ms);
    choices_.database = reference.database_;
  }

  /// For the next commands.
  void SetEarly(bool is_early) {
    shared_.has_version_3 = [has = !is_early && layout_ == Layout::kCurrent] { return has; };
  }

  RedisAnswer Run(const RedisWords& words) {
    RespWriter reply;
    reply.set_protocol(protocol_);
    RedisCall call{.command = CommandOf(shared_, words),
                   .words = words,
                   .client = 0,
                   .choices = choices_,
                   .shared = shared_,
                   .transaction = transaction_,
                   .reply = reply};
    const size_t savepoint = transaction_.Save();
    if (const Status status = call.command.run(call); !status.ok()) {
      transaction_.ReturnTo(savepoint);
      reply.ReturnTo(0);
      reply.Error(RedisErrorWords(status));
    }
    return RedisVisit::Parse(reply.out());
  }

  /// What was expected instead of `reply`; empty if it is right.
  std::string Check(RedisWords words, const RedisAnswer& reply, bool scripted) {
    SetEarly(reply.kind == RedisAnswer::Kind::kError && reply.text == kRedisFieldExpiryRefusal);
    const RedisWords listing = ListingOf(words);
    const bool pops = PopsOne(words);
    const size_t cursor = CursorIndex(words);
    if (pops) words[0] = "SRANDMEMBER";
    std::set<Bytes> keys;
    for (const size_t index : CommandOf(shared_, words).KeysIn(words)) keys.insert(words[index]);
    const RedisExpiryCheck expiries(words, keys, now_ms_, [this](const RedisWords& query) { return Run(query); });
    RedisAnswer expected = Run(cursor != 0 ? listing : words);
    if (std::string wrong = expiries.Check(expected); !wrong.empty()) return wrong;
    if (scripted) RoundAsInLua(expected);
    if (words[0] == "MEMORY" && expected.number > 0 && StoresHints(words[2])) return reply.number > 0 ? "" : "a size";
    if (words[0] == "TIME" && reply.parts.size() == 2) return IsSameMillisecond(reply, expected) ? "" : "that time";
    if (listing.empty() || expected.kind == RedisAnswer::Kind::kError) {
      return reply == expected ? "" : "'" + expected.ToString() + "'";
    }
    if (reply.kind != expected.kind || reply.parts.size() != expected.parts.size()) {
      return "a reply shaped like '" + expected.ToString() + "'";
    }
    const RedisAnswer all = Run(listing);
    std::vector<RedisWords> left = ChosenElements(listing, all);
    const bool may_repeat = IsSample(words) && words.size() > 2 && words[2].starts_with('-');
    for (const RedisWords& element : ChosenElements(words, reply)) {
      const auto found = std::find(left.begin(), left.end(), element);
      if (found == left.end()) return "a choice from '" + all.ToString() + "'";
      if (!may_repeat) left.erase(found);
    }
    if (pops && reply.kind == RedisAnswer::Kind::kText) Run({"SREM", words[1], reply.text});
    return "";
  }

  /// Removes the rows that belong to no current key, as the sweeper does. They would make every later check slower.
  void Sweep(const std::map<Bytes, Bytes>& rows) {
    std::vector<Bytes> dead;
    ForEachRedisKey(rows, [&](const Bytes& place, const RedisPlaceParts& /*parts*/) {
      const auto stored = rows.find(place);
      const RedisRecord record = stored == rows.end() ? RedisRecord() : DecodeRedisRecord(stored->second).value();
      const Bytes incarnation = NumberBytes(record.incarnation);
      for (auto row = rows.upper_bound(place), end = rows.lower_bound(BehindRedisKey(place)); row != end; ++row) {
        if (record.has_rows() && ByteView(row->first).substr(place.size() + 1).starts_with(incarnation)) continue;
        dead.push_back(row->first);
      }
    });
    if (dead.empty()) return;
    Status erased = transaction_.Start().status();
    for (size_t i = 0; i < dead.size() && erased.ok(); ++i) erased = transaction_.EraseRow(dead[i]);
    ORRERY_ASSERT_THAT(erased.ok(), erased.ToString());
  }

  void Commit() {
    const Status committed = transaction_.Commit();
    ORRERY_ASSERT_THAT(committed.ok(), committed.ToString());
  }

 private:
  /// The gaps of a sorted set depend on chance (RedisSortedSet::Save), and the spans of a group on tunable sizes.
  bool StoresHints(const Bytes& key) {
    return Run({"TYPE", key}).Is("zset") || !Run({"XINFO", "GROUPS", key}).parts.empty();
  }

  NoSuspendScope no_suspend_{"other fibers must not see the reference's sizes"};
  UniformSizes usual_sizes_{0};
  RedisShared& shared_;
  RedisTransaction transaction_;
  RedisChoices choices_;
  int protocol_;
  uint64_t now_ms_;
  Layout layout_;
};

RedisReference::RedisReference(uint32_t database, Layout layout)
    : database_(database),
      layout_(layout),
      shared_(std::make_shared<RedisShared>(AllRedisCommands(), Random(0), Bytes(), std::string())) {}

std::vector<RedisAnswer> RedisReference::Run(const RedisRequest& request, uint64_t now_ms) {
  Execution execution(*this, request.protocol, now_ms);
  std::vector<RedisAnswer> replies;
  for (const RedisWords& words : request.commands) {
    execution.SetEarly(replies.size() < request.early);
    replies.push_back(execution.Run(words));
  }
  if (Writes(request.commands)) execution.Sweep(rows());
  execution.Commit();
  return replies;
}

std::string RedisReference::Check(const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                                  uint64_t now_ms) {
  ORRERY_ASSERT(replies.size() == request.commands.size());
  Execution execution(*this, request.protocol, now_ms);
  for (size_t i = 0; i < replies.size(); ++i) {
    const std::string expected = execution.Check(request.commands[i], replies[i], request.scripted);
    if (expected.empty()) continue;
    return DescribeRedisWords(request.commands[i]) + " returned '" + Printable(replies[i].ToString()) + "' at " +
           std::to_string(now_ms) + " ms, expected " + Printable(expected);
  }
  const bool writes = Writes(request.commands);
  if (writes) execution.Sweep(rows());
  execution.Commit();
  const std::string inconsistent = writes ? CheckRedisRows(storage_.rows()) : "";
  if (inconsistent.empty()) return "";
  std::string commands;
  for (const RedisWords& words : request.commands) commands += " [" + DescribeRedisWords(words) + "]";
  return inconsistent + ", after" + commands;
}

std::set<Bytes> RedisReference::Candidates(const RedisWords& words, uint64_t now_ms) {
  const RedisWords listing = ListingOf(words);
  std::set<Bytes> candidates;
  for (const RedisWords& element : ChosenElements(listing, Execution(*this, 2, now_ms).Run(listing))) {
    candidates.insert(element.front());
  }
  return candidates;
}

bool RedisReference::Writes(const RedisCommands& commands) const {
  return std::any_of(commands.begin(), commands.end(), [this](const RedisWords& words) {
    return (CommandOf(*shared_, words).flags & kRedisWrites) != 0;
  });
}

RedisCommands RedisReference::Scriptable(RedisCommands commands) const {
  std::erase_if(commands, [this](const RedisWords& words) {
    return (CommandOf(*shared_, words).flags & kRedisNoScript) != 0 || std::ranges::count(words, "BLOCK") > 0;
  });
  return commands;
}

std::set<Bytes> RedisReference::KeysOf(const RedisCommands& commands) const {
  std::set<Bytes> keys;
  for (const RedisWords& words : commands) {
    for (const size_t index : CommandOf(*shared_, words).KeysIn(words)) keys.insert(words[index]);
  }
  return keys;
}

Bytes RedisReference::TypeOf(const Bytes& key, uint64_t now_ms) {
  return Execution(*this, 2, now_ms).Run({"TYPE", key}).text;
}

std::set<uint64_t> RedisReference::ExpiriesIn(uint64_t after_ms, uint64_t until_ms, const RedisWords& words) const {
  const bool notices_all = words.empty() || words[0] == "KEYS" || words[0].starts_with("SORT");
  std::set<uint64_t> times;
  const auto note = [&](uint64_t expires_ms) {
    if (after_ms < expires_ms && expires_ms <= until_ms) times.insert(expires_ms);
  };
  ForEachRedisKey(rows(), [&](const Bytes& place, const RedisPlaceParts& parts) {
    if (!notices_all && std::ranges::count(words, parts.key) == 0) return;
    const RedisRecord record = DecodeRedisRecord(rows().at(place)).value();
    note(record.expires_ms);
    if (record.type != RedisType::kHash) return;
    const Bytes by_time = RedisRows(place, record.incarnation, kRedisScore);
    for (auto row = rows().lower_bound(by_time); row != rows().end() && row->first.starts_with(by_time); ++row) {
      note(NumberOf(ByteView(row->first).substr(by_time.size())));
    }
  });
  return times;
}

}  // namespace orrery
