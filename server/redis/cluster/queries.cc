#include "server/redis/cluster/queries.h"

#include <algorithm>

#include "server/redis/cluster/roster.h"
#include "server/redis/cluster/store_state.h"
#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

/// A query or an answer ends with the name that reaches either limit.
constexpr size_t kPageBytes = size_t{256} << 10;
constexpr size_t kPageNames = 1024;

using Subscriptions = std::map<Bytes, RedisChannels::Listeners>;

Bytes BeginQuery(RedisQuery kind) {
  return Bytes(1, static_cast<char>(kind));
}

struct NamesPage {
  std::vector<Bytes> names;
  bool more = false;

  static NamesPage Of(const Subscriptions& all, const Bytes& from) {
    NamesPage page;
    auto next = all.lower_bound(from);
    for (size_t bytes = 0; next != all.end() && bytes < kPageBytes && page.names.size() < kPageNames; ++next) {
      bytes += next->first.size();
      page.names.push_back(next->first);
    }
    page.more = next != all.end();
    return page;
  }
  /// Empty if it is malformed.
  static NamesPage Decode(ByteView bytes) {
    Decoder decoder(bytes);
    NamesPage page;
    page.more = decoder.Fixed8() != 0;
    page.names.resize(std::min<uint64_t>(decoder.Varint(), kPageNames));
    for (Bytes& name : page.names) name = decoder.LengthPrefixed();
    return decoder.Finish("Redis channel names").ok() ? page : NamesPage();
  }
  Bytes Encode() const {
    Bytes bytes;
    Encoder(bytes).Fixed8(more ? 1 : 0).Varint(names.size());
    for (const Bytes& name : names) Encoder(bytes).LengthPrefixed(name);
    return bytes;
  }
};

void CollectNames(NamesPage page, FunctionRef<NamesPage(const Bytes& from)> next, std::set<Bytes>& into) {
  while (!page.names.empty()) {
    for (const Bytes& name : page.names) {
      into.insert(name);
      YieldAfterWork(1 + WorkOfBytes(name.size()));
    }
    page = page.more ? next(page.names.back() + '\0') : NamesPage();
  }
}

/// False if it was known, or is no word of an announcement.
bool KeepServiceName(RedisStoreState& shared, const Bytes& name) {
  constexpr size_t kNamesMax = 64;
  constexpr size_t kNameBytesMax = 256;
  std::vector<Bytes>& names = shared.service_names;
  if (name.empty() || name.size() > kNameBytesMax || name.find(' ') != Bytes::npos) return false;
  if (std::ranges::count(names, name) != 0) return false;
  if (names.size() == kNamesMax) names.erase(names.begin());
  names.push_back(name);
  return true;
}

}  // namespace

void ForgetRedisScripts(const RedisStoreState& shared) {
  shared.forget_scripts();
  if (shared.roster != nullptr) shared.roster->AskAll(BeginQuery(RedisQuery::kForgetScripts));
}

bool KillRedisScripts(const RedisStoreState& shared) {
  bool any = shared.kill_scripts();
  if (shared.roster == nullptr) return any;
  for (const auto& [store, answer] : shared.roster->AskAll(BeginQuery(RedisQuery::kKillScripts))) any |= answer == "1";
  return any;
}

Bytes ActOnRedisClientsOfOtherShards(const RedisStoreState& shared, std::span<const Bytes> words) {
  if (shared.roster == nullptr) return {};
  Bytes query = BeginQuery(RedisQuery::kClients);
  for (const Bytes& word : words) {
    Encoder(query).LengthPrefixed(word);
    YieldAfterWork(1 + WorkOfBytes(word.size()));
  }
  Bytes lines;
  for (const auto& [store, answer] : shared.roster->AskAll(query, RedisReach::kNode)) lines += answer;
  return lines;
}

void SpreadRedisEventFlags(const RedisStoreState& shared, RedisEventFlags flags) {
  if (shared.roster != nullptr) shared.roster->AskAll(BeginQuery(RedisQuery::kEventFlags) + flags.ToString());
}

void AddRedisServiceName(RedisStoreState& shared, const Bytes& name) {
  if (shared.roster != nullptr && KeepServiceName(shared, name)) shared.roster->AskAll(EncodeRedisServiceNames(shared));
}

Bytes EncodeRedisServiceNames(const RedisStoreState& shared) {
  return BeginQuery(RedisQuery::kServiceNames) + NamesPage{.names = shared.service_names}.Encode();
}

void ReplicateRedisCursor(RedisRoster& roster, uint64_t cursor, const Bytes& position) {
  Bytes query = BeginQuery(RedisQuery::kKeepCursor);
  Encoder(query).Fixed64(cursor).LengthPrefixed(position);
  roster.AskAny(query);
}

std::optional<Bytes> FindRedisCursor(const RedisStoreState& shared, uint64_t cursor) {
  std::optional<Bytes> position = shared.cursors.Find(cursor);
  if (position || shared.roster == nullptr) return position;
  Bytes query = BeginQuery(RedisQuery::kFindCursor);
  Encoder(query).Fixed64(cursor);
  for (auto& [store, answer] : shared.roster->AskAll(query)) {
    if (!answer.empty()) return std::move(answer);  // A position begins with its scope.
  }
  return std::nullopt;
}

std::set<Bytes> ListRedisSubscriptions(const RedisStoreState& shared, RedisTopic topic, RedisReach reach) {
  std::set<Bytes> names;
  const auto here = [&](const Bytes& from) { return NamesPage::Of(shared.channels.names(topic), from); };
  CollectNames(here(""), here, names);
  if (shared.roster == nullptr) return names;
  const Bytes query = BeginQuery(topic == RedisTopic::kChannel   ? RedisQuery::kChannels
                                 : topic == RedisTopic::kPattern ? RedisQuery::kPatterns
                                                                 : RedisQuery::kShardChannels);
  for (const auto& reply : shared.roster->AskAll(query, reach)) {
    const auto there = [&](const Bytes& from) {
      return NamesPage::Decode(shared.roster->Ask(reply.first, query + from).value_or(Bytes()));
    };
    CollectNames(NamesPage::Decode(reply.second), there, names);
  }
  return names;
}

std::vector<uint64_t> CountRedisSubscribers(const RedisStoreState& shared, RedisTopic topic,
                                            std::span<const Bytes> channels, RedisReach reach) {
  const Bytes query =
      BeginQuery(topic == RedisTopic::kChannel ? RedisQuery::kSubscribers : RedisQuery::kShardSubscribers);
  std::vector<uint64_t> counts;
  while (counts.size() < channels.size()) {
    const size_t first = counts.size();
    NamesPage page;
    for (size_t bytes = 0; counts.size() < channels.size() && bytes < kPageBytes && page.names.size() < kPageNames;) {
      page.names.push_back(channels[counts.size()]);
      bytes += page.names.back().size();
      PushInSlices(counts, shared.channels.CountListeners(topic, page.names.back()));
    }
    if (shared.roster == nullptr) continue;
    for (const auto& [store, answer] : shared.roster->AskAll(query + page.Encode(), reach)) {
      Decoder decoder(answer);
      for (size_t i = first; i < counts.size(); ++i) counts[i] += decoder.Varint();
    }
  }
  return counts;
}

Result<Bytes> AnswerRedisQuery(RedisStoreState& shared, ByteView query) {
  const auto names_of = [&](RedisTopic topic) {
    return NamesPage::Of(shared.channels.names(topic), Bytes(query.substr(1))).Encode();
  };
  const auto subscribers_of = [&](RedisTopic topic) {
    Bytes counts;
    for (const Bytes& name : NamesPage::Decode(query.substr(1)).names) {
      Encoder(counts).Varint(shared.channels.CountListeners(topic, name));
    }
    return counts;
  };
  Decoder decoder(query);
  switch (static_cast<RedisQuery>(decoder.Fixed8())) {
    case RedisQuery::kKeepCursor: {
      const uint64_t cursor = decoder.Fixed64();
      Bytes position(decoder.LengthPrefixed());
      ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis cursor"));
      shared.cursors.KeepCopy(cursor, std::move(position));
      return Bytes();
    }
    case RedisQuery::kFindCursor: return shared.cursors.Find(decoder.Fixed64()).value_or(Bytes());
    case RedisQuery::kChannels: return names_of(RedisTopic::kChannel);
    case RedisQuery::kPatterns: return names_of(RedisTopic::kPattern);
    case RedisQuery::kShardChannels: return names_of(RedisTopic::kShardChannel);
    case RedisQuery::kSubscribers: return subscribers_of(RedisTopic::kChannel);
    case RedisQuery::kShardSubscribers: return subscribers_of(RedisTopic::kShardChannel);
    case RedisQuery::kForgetScripts:
      if (shared.forget_scripts) shared.forget_scripts();
      return Bytes();
    case RedisQuery::kKillScripts: return Bytes(shared.kill_scripts && shared.kill_scripts() ? "1" : "0");
    case RedisQuery::kClients: {
      std::vector<Bytes> words;
      while (decoder.ok() && !decoder.AtEnd()) PushInSlices(words, Bytes(decoder.LengthPrefixed()));
      ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis command for clients"));
      return shared.act_on_clients ? shared.act_on_clients(words) : Bytes();
    }
    case RedisQuery::kServiceNames:
      for (const Bytes& name : NamesPage::Decode(query.substr(1)).names) KeepServiceName(shared, name);
      return Bytes();
    case RedisQuery::kEventFlags: {
      const Result<RedisEventFlags> flags = RedisEventFlags::Parse(query.substr(1));
      if (!flags.ok()) return Status(StatusCode::kCorruption, "Redis query: invalid event flags");
      if (shared.adopt_event_flags) shared.adopt_event_flags(*flags);
      return Bytes();
    }
    default: return Status(StatusCode::kCorruption, "Redis query: unknown kind");
  }
}

}  // namespace orrery
