#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <map>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/lua/sha1.h"
#include "server/redis/session/all_commands.h"
#include "server/redis/testing/service_fixture.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/command_patterns.h"
#include "workloads/redis/invariants/row_check.h"
#include "workloads/redis/keyspace_client.h"

// CommandGrammar against one Redis service without faults, on the embedded engine and on a fake cluster, with usual and
// small sizes, with and without access control. ORRERY_SEEDS says how many seeds to run, from ORRERY_FIRST_SEED on.

namespace orrery::testing {
namespace {

using StoredRows = std::map<Bytes, Bytes>;

constexpr char kOwnedPrefix[] = "owned";
constexpr int kRoundsOfAllCommands = 6;

std::vector<RedisUser> DrawnUsers() {
  return KeyspaceUsers("drawn", kOwnedPrefix, KeyspaceClient::DatabaseOf(0));
}

/// Any password is right. "reader" may read everything, the DrawnUsers have their grants, and "root" may do everything.
class TestUsers final : public Authority {
 public:
  Result<std::shared_ptr<const Rights>> RightsOf(const Principal& principal) const override {
    auto rights = std::make_shared<Rights>(principal.user);
    if (principal.user == "root") rights->MakeClusterAdmin();
    if (principal.user == "reader") rights->Add(DataKind::kRedis, std::nullopt, "", kMayRead);
    for (const RedisUser& user : drawn_) {
      if (user.name != principal.user) continue;
      for (const accesspb::Grant& grant : user.grants) {
        constexpr Permissions kBits[] = {0, kMayRead, kMayWrite, kMayRead | kMayWrite | kMayAdminister};
        const auto database = grant.has_database() ? std::optional(grant.database()) : std::nullopt;
        rights->Add(DataKind::kRedis, database, grant.prefix(), kBits[grant.permission()]);
      }
    }
    return std::shared_ptr<const Rights>(std::move(rights));
  }
  Result<Principal> LogIn(ByteView user, ByteView /*password*/, std::string_view /*from*/) override {
    return Principal{.user = std::string(user)};
  }
  void AuditRefusal(std::string_view /*action*/, const Status& /*why*/) override {}
  void AuditChange(const Principal& /*principal*/, std::string_view /*action*/) override {}

 private:
  const std::vector<RedisUser> drawn_ = DrawnUsers();
};

bool HasUsers(const RedisRig& rig) {
  return rig.service.shared().authority != nullptr;
}

RedisLink ConnectAs(const RedisRig& rig, const Bytes& user) {
  RedisLink link{.visit = rig.Connect()};
  if (HasUsers(rig)) CHECK(link.visit.Ask({"AUTH", user, "any"}, rig.After()).value().Is("OK"));
  return link;
}

StoredRows CheckedRows(const RedisRig& rig) {
  StoredRows rows;
  const UniformSizes usual_sizes(0);
  for (KeyValue& row : rig.Rows()) rows.emplace(std::move(row.key), std::move(row.value));
  CHECK(CheckRedisRows(rows) == "");
  return rows;
}

/// The records and rows of the keys that outlive the test. The sweeper may remove others at any time.
StoredRows LastingRowsOf(const StoredRows& rows, uint64_t horizon_ms) {
  StoredRows lasting;
  for (const auto& [place, value] : rows) {
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(place);
    if (!parts || !parts->rest.empty()) continue;
    const RedisRecord record = DecodeRedisRecord(value).value();
    if (record.changes_ms() < horizon_ms) continue;
    lasting.emplace(place, value);
    for (const char kind : kRedisRowKinds) {
      const RedisRange range = RowsOf(place, record, kind);
      lasting.insert(rows.lower_bound(range.begin), rows.lower_bound(range.end));
    }
  }
  return lasting;
}

/// The sweeper rewrites the record of a hash whose field has expired by `now_ms`, after which the rest may last.
void EraseSweptHashes(const StoredRows& before, uint64_t now_ms, StoredRows& after) {
  for (const auto& [place, value] : before) {
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(place);
    if (parts && parts->rest.empty() && DecodeRedisRecord(value).value().first_field_ms() <= now_ms) after.erase(place);
  }
}

/// The rows that only one side has, or has with that value.
std::string DescribeChanges(const StoredRows& before, const StoredRows& after) {
  std::string words;
  const auto add_missing = [&words](const StoredRows& from, const StoredRows& in, const char* side) {
    for (const auto& [place, value] : from) {
      if (const auto found = in.find(place); found != in.end() && found->second == value) continue;
      words += side + Printable(place) + " = " + Printable(value) + "\n";
    }
  };
  add_missing(before, after, "before: ");
  add_missing(after, before, "after: ");
  return words;
}

uint64_t NowMs(const RedisRig& rig) {
  return std::stoull(ConnectAs(rig, "root").visit.Ask({"TIME"}, rig.After()).value().parts.at(0).text) * 1000;
}

void CheckErrorText(const Bytes& text, bool is_restricted) {
  INFO(text);
  const Bytes code = text.substr(0, text.find(' '));
  CHECK((code == "ERR" || code == "WRONGTYPE" || code == "NOGROUP" || code == "BUSYGROUP" || code == "BUSYKEY" ||
         code == "NOTBUSY" || code == "NOSCRIPT" || code == "NOPROTO" || code == "WRONGPASS" || code == "INVALIDOBJ" ||
         (code == "NOPERM" && is_restricted)));
  CHECK(std::ranges::all_of(text, [](char byte) { return byte >= ' ' && byte <= '~'; }));
}

/// Sends a command, alone or within MULTI, and checks that it gets exactly one reply. Nil if it blocks.
RedisAnswer Exchange(const RedisRig& rig, const RedisWords& words, const Bytes& user, bool within_multi) {
  const RedisCommand& command = *rig.service.shared().commands.Find(ToLower(words.front()));
  const bool well_formed = command.TakesWords(words.size());
  const bool queued = within_multi && well_formed && (command.flags & kRedisControl) == 0;
  RedisVisit visit = ConnectAs(rig, user).visit;
  if (queued || command.name == "exec" || command.name == "discard") {
    CHECK(visit.Ask({"MULTI"}, rig.After()).value().Is("OK"));
  }
  if (queued) CHECK(visit.Ask(words, rig.After()).value().Is("QUEUED"));
  CHECK(visit.Send({queued ? RedisWords{"EXEC"} : words, {"RESET"}}, rig.After()).ok());
  const Result<RedisAnswer> reply = visit.TakeAnswer(rig.After(milliseconds(1550)));
  if (!reply.ok()) {
    CHECK((reply.code() == StatusCode::kUnknownOutcome && !queued && (command.flags & kRedisBlocks) != 0));
    return {};
  }
  RedisAnswer answer = queued && reply->parts.size() == 1 ? reply->parts.front() : *reply;
  const bool failed = answer.kind == RedisAnswer::Kind::kError;
  // Subscriptions are confirmed one by one.
  for (size_t i = 2; !failed && command.name.ends_with("subscribe") && i < words.size(); ++i) {
    CHECK(visit.TakeAnswer(rig.After()).value().parts.size() == 3);
  }
  if (command.name != "quit" || failed) CHECK(visit.TakeAnswer(rig.After()).value().Is("RESET"));
  if (failed) CheckErrorText(answer.text, user == "reader");
  if (!well_formed) CHECK(failed);
  return answer;
}

/// Gives a key new contents of its usual type, and loads the script that a digest names.
void Refill(const RedisRig& rig, const Bytes& word, CommandGrammar& grammar) {
  RedisCommands commands = grammar.DrawFill(word);
  if (!commands.empty()) commands.insert(commands.begin(), RedisWords{"DEL", word});
  if (word == lua::Sha1Hex("return(1)")) commands.push_back({"SCRIPT", "LOAD", "return(1)"});
  if (word == "first_key") commands.push_back({"FUNCTION", "LOAD", "REPLACE", Bytes(command_patterns::kLibrary)});
  if (!commands.empty()) CHECK(ConnectAs(rig, "root").Exchange(commands, rig.After()).ok());
}

/// Overwrites a number of a key's record, or adds a row that does not belong there.
void Damage(const RedisRig& rig, const Bytes& key, Random& random) {
  constexpr uint64_t kNumbers[] = {0, 1, 9, uint64_t{1} << 32, kRedisMembersMax, INT64_MAX, UINT64_MAX - 4, UINT64_MAX};
  const Bytes place = RedisPlace(0, key);
  const Bytes number = NumberBytes(kNumbers[random.Below(std::size(kNumbers))]);
  const Status written = rig.service.Atomically({}, [&](RedisTransaction& transaction) {
    const std::optional<RedisRecord> record = transaction.Find(place).value_or(std::nullopt);
    if (!record) return Status::Ok();
    if (random.Chance(0.3)) {
      const Bytes rows = RedisRows(place, record->incarnation, kRedisRowKinds[random.Below(std::size(kRedisRowKinds))]);
      const Bytes member = random.Chance(0.5) ? "a" : number;
      return transaction.PutRow(rows + member, number.substr(random.Below(8)));
    }
    Bytes bytes = EncodeRedisRecord(*record);
    return transaction.PutRow(place, bytes.replace(9 + 8 * random.Below(bytes.size() / 8 - 1), 8, number));
  });
  CHECK(written.ok());
}

/// Draws a command of this name and sends it. True if it succeeded.
bool RunStep(const RedisRig& rig, const Bytes& name, bool damaged, Random& random) {
  constexpr uint64_t kLongerThanAStepMs = 60'000;
  const uint64_t now_ms = NowMs(rig);
  CommandGrammar grammar("", now_ms, random, CommandGrammar::Scope::kWholeServer);
  const RedisWords words = grammar.Draw(name);
  INFO(DescribeRedisWords(words));
  for (const Bytes& word : words) {
    if (random.Chance(0.4)) Refill(rig, word, grammar);
    if (damaged && word.size() == 2 && word.ends_with('1')) Damage(rig, word, random);
  }
  const StoredRows before = damaged ? StoredRows() : CheckedRows(rig);
  const bool as_reader = HasUsers(rig) && random.Chance(0.2);
  const RedisAnswer answer = Exchange(rig, words, as_reader ? "reader" : "root", !as_reader && random.Chance(0.3));
  const bool failed = answer.kind == RedisAnswer::Kind::kError;
  if (damaged) return !failed && !as_reader;
  CHECK_MESSAGE((answer.text.find("CORRUPTION") == Bytes::npos && !answer.text.starts_with("ERR invalid record")),
                answer.text);
  StoredRows after = CheckedRows(rig);
  EraseSweptHashes(before, NowMs(rig) + 1000, after);  // NowMs has whole seconds.
  const uint64_t horizon_ms = now_ms + kLongerThanAStepMs;
  const std::string changes = DescribeChanges(LastingRowsOf(before, horizon_ms), LastingRowsOf(after, horizon_ms));
  const bool writes = (rig.service.shared().commands.Find(ToLower(name))->flags & kRedisWrites) != 0;
  if (failed || as_reader || !writes) CHECK(changes == "");
  return !failed && !as_reader;
}

uint64_t NumberFromEnvironment(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): one thread.
  return text == nullptr ? otherwise : std::stoull(text);
}

/// Any 16 consecutive seeds have every combination of backend, size and access control. Each of its
/// `rounds` begins with an empty server, because the checks read all rows.
void ForEachSeed(int rounds, const std::function<void(const RedisRig&, Random&)>& story) {
  const uint64_t first = NumberFromEnvironment("ORRERY_FIRST_SEED", 1);
  for (uint64_t seed = first; seed < first + NumberFromEnvironment("ORRERY_SEEDS", 4); ++seed) {
    INFO("seed ", seed);
    const UniformSizes sizes((seed + seed / 4) % 4);
    TestUsers users;
    Random random(seed);
    for (int round = 0; round < rounds; ++round) {
      WithRedis(
          seed % 2 == 0 ? RedisBackend::kCluster : RedisBackend::kEmbedded,
          [&](const RedisRig& rig) { story(rig, random); }, "", seed / 2 % 2 == 1 ? &users : nullptr);
    }
  }
}

void SendEveryCommand(const RedisRig& rig, bool damaged, Random& random) {
  constexpr int kAttemptsMax = 200;
  std::vector<Bytes> left = CommandGrammar::Names();
  for (; !left.empty(); left.pop_back()) {
    std::swap(left.back(), left[random.Below(left.size())]);
    // Until it succeeds: a pattern whose commands are always refused would test nothing.
    int attempts = 0;
    while (!RunStep(rig, left.back(), damaged, random) && attempts < kAttemptsMax) ++attempts;
    CHECK_MESSAGE(attempts < kAttemptsMax, left.back());
  }
}

TEST_CASE("Redis properties: every command has a pattern") {
  const RedisCommandTable table = AllRedisCommands();
  std::set<Bytes> drawn;
  for (const Bytes& name : CommandGrammar::Names()) drawn.insert(ToLower(name));
  for (const auto& command : table.by_name()) CHECK_MESSAGE(drawn.contains(Bytes(command.first)), Bytes(command.first));
  CHECK(drawn.size() == table.by_name().size());
}

TEST_CASE("Redis properties: one reply each, consistent rows, and no effect of errors, reads or a read-only user") {
  ForEachSeed(kRoundsOfAllCommands, [](const RedisRig& rig, Random& random) { SendEveryCommand(rig, false, random); });
}

TEST_CASE("Redis properties: one well-formed reply each over damaged rows") {
  ForEachSeed(kRoundsOfAllCommands, [](const RedisRig& rig, Random& random) { SendEveryCommand(rig, true, random); });
}

TEST_CASE("Redis properties: commands in every wrapper and under every grant reply as the reference does") {
  constexpr int kSteps = 400;
  ForEachSeed(1, [](const RedisRig& rig, Random& random) {
    KeyspaceClient client(kOwnedPrefix, 0, HasUsers(rig) ? DrawnUsers() : std::vector<RedisUser>());
    RedisLink link = ConnectAs(rig, "root");
    link.protocol = random.Chance(0.5) ? 2 : 3;
    const RedisCommands setup = {{"HELLO", std::to_string(link.protocol)},
                                 {"SELECT", std::to_string(client.database())}};
    CHECK(link.Exchange(setup, rig.After()).ok());
    NoProbes probes;
    for (int step = 0; step < kSteps && client.violation().empty(); ++step) {
      const Status sent = client.Step({link, probes, rig.After()}, Random(random.NextU64()), !HasUsers(rig));
      CHECK_MESSAGE(sent.ok(), sent.ToString());
      CheckedRows(rig);
    }
    CHECK(client.TakeInventory({link, probes, rig.After()}).ok());
    CHECK(client.violation() == "");
  });
}

}  // namespace
}  // namespace orrery::testing
