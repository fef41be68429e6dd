#include "txn/testing/one_key.h"

#include <sstream>

#include "runtime/base/assert.h"
#include "txn/decide/commit.h"
#include "txn/decide/pessimistic.h"
#include "txn/decide/prewrite.h"
#include "txn/decide/rollback.h"
#include "txn/decide/status.h"
#include "txn/mvcc/scan.h"

namespace orrery::testing {
namespace {

using namespace txn;  // NOLINT(google-build-using-namespace): a test's own file.

constexpr ByteView kKey = "k";
constexpr uint64_t kTtlMs = 5;

/// Timestamps of tests are milliseconds; zero stays "none".
Timestamp At(uint64_t ms) {
  return MakeTimestamp(ms, 0);
}
std::string Name(Timestamp at) {
  return std::to_string(PhysicalMs(at)) + std::string(Logical(at), '+');
}

std::string Name(const Refusal& refusal) {
  using Kind = Refusal::Kind;
  switch (refusal.kind) {
    case Kind::kLocked: return "locked by " + Name(refusal.lock->start);
    case Kind::kConflict:
      return refusal.reason == Refusal::Reason::kRolledBack ? "is rolled back"
                                                            : "conflict with " + Name(refusal.conflict_commit);
    case Kind::kAlreadyExists: return "exists";
    case Kind::kAssertionFailed: return "assertion failed";
    case Kind::kLockMissing: return "no lock";
    case Kind::kPessimisticLockMissing: return "pessimistic lock lost";
    case Kind::kUnknownTransaction: return "unknown";
    case Kind::kNotPrimary: return "not primary";
    case Kind::kCommitTooEarly: return "too early, at least " + Name(refusal.min_commit);
    case Kind::kCommitted: return "is committed at " + Name(refusal.conflict_commit);
    case Kind::kDeadlock: return "deadlock";
    case Kind::kTooOld: return "too old";
    case Kind::kBadRequest: return "bad request";
  }
  return "?";
}

std::string Name(const TransactionStatus& status) {
  using Action = TransactionStatus::Action;
  static const std::map<Action, std::string> kActions = {{Action::kNone, ""},
                                                         {Action::kExpired, ", expired"},
                                                         {Action::kMissing, ", was missing"},
                                                         {Action::kPushed, ", pushed"},
                                                         {Action::kExpiredPessimistic, ", pessimistic lock expired"},
                                                         {Action::kNothing, ", nothing there"}};
  const std::string& action = kActions.at(status.action);
  if (status.kind == TransactionStatus::Kind::kCommitted) return "committed at " + Name(status.commit) + action;
  if (status.kind == TransactionStatus::Kind::kRolledBack) return "rolled back" + action;
  const std::string least = status.lock->min_commit == Timestamp() ? "" : ", at least " + Name(status.lock->min_commit);
  return std::string(status.lock->async_commit ? "locked async" : "locked") + least + action;
}

}  // namespace

/// "verb 1 2 name=value flag".
class OneKey::Words {
 public:
  explicit Words(const std::string& text) {
    std::istringstream in(text);
    in >> verb;
    for (std::string word; in >> word;) {
      const size_t equals = word.find('=');
      if (equals != std::string::npos) {
        named_[word.substr(0, equals)] = word.substr(equals + 1);
      } else if (word.find_first_not_of("0123456789") == std::string::npos) {
        numbers_.push_back(std::stoull(word));
      } else {
        named_[word] = "";
      }
    }
  }
  Timestamp at(size_t i) const { return At(numbers_.at(i)); }
  uint64_t number(size_t i) const { return numbers_.at(i); }
  bool Has(const std::string& name) const { return named_.count(name) > 0; }
  std::string Get(const std::string& name, const std::string& otherwise = "") const {
    const auto found = named_.find(name);
    return found == named_.end() ? otherwise : found->second;
  }
  Timestamp Time(const std::string& name) const {
    return Get(name) == "newest" ? txn::kNewest : At(std::stoull(Get(name, "0")));
  }

  std::string verb;

 private:
  std::vector<uint64_t> numbers_;
  std::map<std::string, std::string> named_;
};

std::string OneKey::Do(const std::string& command) {
  const Words words(command);
  const std::map<std::string, std::string (OneKey::*)(const Words&)> verbs = {
      {"prewrite", &OneKey::Prewrite}, {"one-phase", &OneKey::OnePhase},  {"commit", &OneKey::Commit},
      {"lock", &OneKey::Lock},         {"unlock", &OneKey::Unlock},       {"rollback", &OneKey::RollBack},
      {"check", &OneKey::Check},       {"secondary", &OneKey::Secondary}, {"heartbeat", &OneKey::Heartbeat},
      {"read", &OneKey::Read}};
  const auto verb = verbs.find(words.verb);
  ORRERY_ASSERT_THAT(verb != verbs.end(), command);
  return (this->*verb->second)(words);
}

RegionSnapshot OneKey::Snapshot() {
  return RegionSnapshot(Region{.id = RegionId(1)}, LogIndex(), engine_.TakeSnapshot());
}

KeyState OneKey::State(Timestamp start) {
  const RegionSnapshot snapshot = Snapshot();
  return *ReadKeyState(snapshot, kKey, start);
}

void OneKey::Apply(const RowChanges& rows) {
  WriteBatch batch;
  for (const RowChange& row : rows) {
    row.value ? batch.Put(row.family, row.key, *row.value) : batch.Delete(row.family, row.key);
  }
  ORRERY_ASSERT(engine_.Apply(batch).ok());
}

namespace {

PrewriteTerms TermsOf(Timestamp start, const std::string& primary) {
  return PrewriteTerms{.primary = primary, .start = start, .ttl_ms = kTtlMs, .transaction_size = 1};
}

}  // namespace

std::string OneKey::Prewrite(const Words& words) {
  PrewriteTerms terms = TermsOf(words.at(0), words.Get("primary", Bytes(kKey)));
  terms.for_update = words.Time("for");
  terms.min_commit = words.Time("min");
  KeyMutation mutation{.row_key = Bytes(kKey), .value = words.Get("put", "v" + Name(terms.start))};
  if (words.Has("delete")) mutation.kind = KeyMutation::Kind::kDelete;
  if (words.Has("lock")) mutation.kind = KeyMutation::Kind::kLock;
  if (words.Has("insert")) mutation.kind = KeyMutation::Kind::kInsert;
  if (words.Has("missing")) mutation.kind = KeyMutation::Kind::kCheckMissing;
  if (words.Get("relies") == "lock") mutation.relies = KeyMutation::Relies::kLock;
  if (words.Get("relies") == "others") mutation.relies = KeyMutation::Relies::kOthers;
  mutation.locked_as_of = words.Time("as-of");
  auto decided = DecidePrewrite(terms, mutation, State(terms.start));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  Prewritten& key = std::get<Prewritten>(decided);
  if (key.kind == Prewritten::Kind::kCommitted) return "is committed at " + Name(key.commit);
  if (key.kind == Prewritten::Kind::kChecked) return "checked";
  const std::string async = key.lock.async_commit ? " async, at least " + Name(key.lock.min_commit) : "";
  if (key.kind == Prewritten::Kind::kKept) return "was locked" + async;
  if (words.Has("async")) {
    const Timestamp largest_read = words.Time("async");
    key.lock.min_commit = *LeastCommit(terms, {key}, largest_read);
    key.lock.async_commit = true;
  }
  Apply(LockRows(kKey, key, mutation.value));
  return words.Has("async") ? "locked async, at least " + Name(key.lock.min_commit) : "locked";
}

std::string OneKey::OnePhase(const Words& words) {
  const PrewriteTerms terms = TermsOf(words.at(0), Bytes(kKey));
  const KeyMutation mutation{.row_key = Bytes(kKey), .value = "v" + Name(terms.start)};
  auto decided = DecidePrewrite(terms, mutation, State(terms.start));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  const Prewritten& key = std::get<Prewritten>(decided);
  if (key.kind == Prewritten::Kind::kCommitted) return "is committed at " + Name(key.commit);
  const Timestamp commit = *LeastCommit(terms, {key}, words.at(1));
  Apply(OnePhaseRows(kKey, key, mutation.value, commit));
  return "committed at " + Name(commit);
}

std::string OneKey::Commit(const Words& words) {
  const CommitTerms terms{.start = words.at(0), .commit = words.at(1)};
  const KeyState state = State(terms.start);
  const RegionSnapshot snapshot = Snapshot();
  const CommitFacts facts{.lock = state.lock,
                          .at_commit = *MvccReader(snapshot).CommitAt(kKey, terms.commit),
                          .fate = state.fate,
                          .commit = state.commit};
  const auto decided = DecideCommit(terms, kKey, facts);
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  const Committed& committed = std::get<Committed>(decided);
  Apply(committed.rows);
  return (committed.rows.empty() ? "is committed at " : "committed at ") + Name(committed.commit);
}

std::string OneKey::Lock(const Words& words) {
  const PessimisticTerms terms{.primary = words.Get("primary", Bytes(kKey)),
                               .start = words.at(0),
                               .for_update = words.at(1),
                               .ttl_ms = kTtlMs,
                               .min_commit = words.at(1).Next(),
                               .only_if_exists = words.Has("if-exists"),
                               .despite_conflict = words.Has("fair")};
  const auto decided = DecidePessimisticLock(terms, kKey, words.Has("insert"), State(terms.start));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  const PessimisticLocked& locked = std::get<PessimisticLocked>(decided);
  if (locked.lock) Apply({PutLock(kKey, *locked.lock)});
  const RegionSnapshot snapshot = Snapshot();
  const bool exists = locked.change && locked.change->record.kind == CommitKind::kPut;
  const std::string as_of = locked.conflict == Timestamp() ? "" : " as of " + Name(locked.conflict);
  return "locked" + as_of + ", reads " +
         (exists ? *MvccReader(snapshot).ValueOf(kKey, locked.change->record) : "nothing");
}

std::string OneKey::Unlock(const Words& words) {
  const RowChanges rows = DecidePessimisticRollback(words.at(0), words.at(1), kKey, State(words.at(0)).lock);
  Apply(rows);
  return rows.empty() ? "nothing" : "unlocked";
}

std::string OneKey::RollBack(const Words& words) {
  const auto decided = DecideRollback(words.at(0), kKey, State(words.at(0)));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  Apply(std::get<RowChanges>(decided));
  return "rolled back";
}

std::string OneKey::Check(const Words& words) {
  const StatusTerms terms{.start = words.at(0),
                          .caller = words.Time("caller"),
                          .now = words.Time("now"),
                          .roll_back_if_missing = words.Has("create"),
                          .ignore_async_commit = words.Has("force"),
                          .pessimistic = words.Has("pessimistic")};
  const auto decided = DecideStatus(terms, kKey, State(terms.start));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  Apply(std::get<TransactionStatus>(decided).rows);
  return Name(std::get<TransactionStatus>(decided));
}

std::string OneKey::Secondary(const Words& words) {
  const auto decided = DecideSecondary(words.at(0), kKey, State(words.at(0)));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  Apply(std::get<TransactionStatus>(decided).rows);
  return Name(std::get<TransactionStatus>(decided));
}

std::string OneKey::Heartbeat(const Words& words) {
  const auto decided = DecideHeartbeat(words.at(0), words.number(1), Timestamp(), kKey, State(words.at(0)).lock);
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) return Name(*refusal);
  Apply(std::get<TransactionStatus>(decided).rows);
  return "lives " + std::to_string(std::get<TransactionStatus>(decided).lock->ttl_ms) + " ms";
}

std::string OneKey::Read(const Words& words) {
  const RegionSnapshot snapshot = Snapshot();
  const ReadView view{.at = words.Has("newest") ? kNewest : words.at(0)};
  const std::optional<SeenRow> row = *ReadRow(snapshot, view, kKey);
  if (!row) return "nothing";
  return row->lock ? "locked by " + Name(row->lock->start) : row->value;
}

}  // namespace orrery::testing
