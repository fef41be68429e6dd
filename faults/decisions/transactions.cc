#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "faults/decisions/subjects.h"
#include "txn/decide/garbage.h"
#include "txn/mvcc/version_key.h"
#include "txn/testing/one_key.h"

// Generated sequences of commands on one key. The judge knows only what was answered so far, and nothing of records.

namespace orrery::faults::decisions {
namespace {

/// Transactions whose requests come in any order, repeated and late. Every step takes a millisecond.
class Contest {
 public:
  explicit Contest(Trial& trial) : trial_(trial), random_(trial.random) {}

  void Step() {
    ++now_;
    if (transactions_.empty() || random_.Chance(0.15)) return Begin();
    Transaction* txn =
        &transactions_[transactions_.size() - 1 - random_.Skewed(std::min<size_t>(transactions_.size(), 5))];
    if (holder_ != 0 && random_.Chance(0.4)) txn = &Holder();
    switch (random_.Below(12)) {
      case 0:
      case 1:
      case 2: return txn->is_pessimistic && (txn->as_of == 0 || random_.Chance(0.3)) ? Lock(*txn) : Prewrite(*txn);
      case 3:
      case 4:
      case 5: return Commit(*txn);
      case 6: return !txn->is_pessimistic || random_.Chance(0.2) ? RollBack(*txn) : Unlock(*txn);
      case 7: return AskStatus(*txn);
      case 8: return random_.Chance(0.3) ? AskSecondary(*txn) : AskStatus(*txn);
      case 9: return random_.Chance(0.5) ? CommitAtOnce(*txn) : Heartbeat(*txn);
      default: return Read();
    }
  }

 private:
  /// Commit timestamps are in hundredths of a millisecond, because the store may choose one in between.
  static constexpr uint64_t kFine = 100;

  struct Transaction {
    uint64_t start = 0;
    std::string write = {};
    bool is_pessimistic = false;
    bool is_async = false;
    uint64_t as_of = 0;       ///< Of the newest pessimistic lock that it was granted.
    uint64_t prewritten = 0;  ///< When.
    uint64_t ttl_ms = 5;
    std::string commit = {};  ///< As the store has named it.
    bool is_rolled_back = false;

    bool is_open() const { return commit.empty() && !is_rolled_back; }
  };

  static uint64_t Fine(const std::string& name) {
    return std::stoull(name) * kFine + static_cast<uint64_t>(std::ranges::count(name, '+'));
  }

  Transaction& Holder() { return *std::ranges::find(transactions_, holder_, &Transaction::start); }
  bool IsPrewritten(const Transaction& txn) const { return holder_ == txn.start && txn.prewritten != 0; }
  std::string ValueAt(uint64_t fine) const { return std::prev(values_.upper_bound(fine))->second; }
  /// Whether nobody else holds the key, or has committed since `since`.
  bool MayTake(const Transaction& txn, uint64_t since) const {
    return txn.is_open() && (holder_ == 0 || holder_ == txn.start) && newest_commit_ <= since * kFine;
  }
  bool InsertsInVain(const Transaction& txn) const { return txn.write == "insert" && ValueAt(UINT64_MAX) != "nothing"; }

  std::string Do(const std::string& command) {
    trial_.Note(command);
    std::string answer = key_.Do(command);
    trial_.Note("  " + answer);
    return answer;
  }
  static void Require(bool holds, const char* property) { ORRERY_ASSERT_THAT(holds, property); }

  void Begin() {
    Transaction& txn = transactions_.emplace_back(Transaction{.start = now_});
    txn.write = std::array{"", "", "delete", "insert", "lock"}[random_.Below(5)];
    txn.is_pessimistic = random_.Chance(0.4);
    txn.is_async = random_.Chance(0.3);
  }
  void End(Transaction& txn) {
    if (holder_ == txn.start) holder_ = 0;
    txn.ttl_ms = 5;
  }
  void NoteCommit(Transaction& txn, const std::string& name) {
    const uint64_t commit = Fine(name);
    Require(commit > newest_commit_, "commits are ordered as the locks were");
    Require(txn.write == "lock" || commit > newest_read_ * kFine, "no commit changes what was read");
    newest_commit_ = commit;
    txn.commit = name;
    if (txn.write != "lock") values_[commit] = txn.write == "delete" ? "nothing" : "v" + std::to_string(txn.start);
    End(txn);
  }

  void Lock(Transaction& txn) {
    const uint64_t as_of = random_.Chance(0.7) ? now_ : std::max(txn.start, now_ - random_.Below(8));
    const std::string answer = Do(fmt::format("lock {} {}", txn.start, as_of));
    const bool is_granted = answer.starts_with("locked, ");
    Require(is_granted == (MayTake(txn, as_of) && !IsPrewritten(txn)), "a free key is locked, and no other");
    if (!is_granted) return;
    Require(answer == "locked, reads " + ValueAt(UINT64_MAX), "a lock reads the newest value");
    holder_ = txn.start;
    txn.as_of = std::max(txn.as_of, as_of);
  }

  void Unlock(Transaction& txn) {
    const bool is_unlocked = Do(fmt::format("unlock {} {}", txn.start, now_)) == "unlocked";
    Require(is_unlocked == (holder_ == txn.start && !IsPrewritten(txn)), "only a pessimistic lock is given up");
    if (is_unlocked) End(txn);
  }

  void Prewrite(Transaction& txn) {
    std::string command = fmt::format("prewrite {} {} min={}", txn.start, txn.write, txn.start);
    if (txn.is_pessimistic) command += fmt::format(" for={0} as-of={0} relies=lock", txn.as_of);
    if (txn.is_async) command += fmt::format(" async={}", newest_read_);
    const std::string answer = Do(command);
    if (!txn.commit.empty()) return Require(answer == "is committed at " + txn.commit, "a commit is final");
    if (IsPrewritten(txn)) return Require(answer.starts_with("was locked"), "a repeat changes nothing");
    const bool is_granted = answer == "locked" || answer.starts_with("locked async");
    const bool is_free = MayTake(txn, txn.is_pessimistic ? txn.as_of : txn.start);
    Require(is_granted == (is_free && !InsertsInVain(txn)), "a prewrite succeeds unless it has a conflict");
    if (txn.is_rolled_back) trial_.Saw("prewrite after a rollback");
    if (txn.is_open() && !is_free && holder_ == 0) trial_.Saw("write conflict");
    if (txn.is_pessimistic && holder_ == 0 && txn.is_open())
      trial_.Saw(is_free ? "harmless lost lock" : "fatal lost lock");
    if (!is_granted) return;
    holder_ = txn.start;
    txn.prewritten = now_;
  }

  /// Its timestamp was taken after the prewrite, but perhaps long ago.
  void Commit(Transaction& txn) {
    const uint64_t commit = txn.prewritten == 0 || random_.Chance(0.5) ? now_ : txn.prewritten + 1;
    if (std::ranges::count(transactions_, commit, &Transaction::start) > 0) return;
    const std::string answer = Do(fmt::format("commit {} {}", txn.start, commit));
    if (!txn.commit.empty()) return Require(answer == "is committed at " + txn.commit, "a commit is final");
    if (!IsPrewritten(txn)) return Require(answer == "no lock", "only a prewritten lock is committed");
    if (answer.starts_with("committed at ")) return NoteCommit(txn, std::to_string(commit));
    Require(answer.starts_with("too early") && commit < now_, "a lock is committed at a fresh timestamp");
    trial_.Saw("commit too early");
  }

  void CommitAtOnce(Transaction& txn) {
    if (txn.is_pessimistic || !txn.write.empty() || IsPrewritten(txn) || !txn.commit.empty()) return;
    const std::string answer = Do(fmt::format("one-phase {} {}", txn.start, newest_read_));
    const std::string committed = "committed at ";
    Require(answer.starts_with(committed) == MayTake(txn, txn.start), "a commit succeeds unless it has a conflict");
    if (!answer.starts_with(committed)) return;
    trial_.Saw("one phase");
    NoteCommit(txn, answer.substr(committed.size()));
  }

  void RollBack(Transaction& txn) {
    txn.is_rolled_back = Do(fmt::format("rollback {}", txn.start)) == "rolled back";
    Require(txn.is_rolled_back == txn.commit.empty(), "whatever is not committed can be rolled back");
    if (!txn.is_rolled_back) trial_.Saw("rollback after a commit");
    End(txn);
  }

  void Heartbeat(Transaction& txn) {
    const uint64_t ttl_ms = random_.Below(40);
    const bool lives = Do(fmt::format("heartbeat {} {}", txn.start, ttl_ms)).starts_with("lives");
    Require(lives == (holder_ == txn.start), "a heartbeat finds its own lock, and no other");
    if (lives) txn.ttl_ms = std::max(txn.ttl_ms, ttl_ms);
  }

  void AskStatus(Transaction& txn) {
    const bool creates = random_.Chance(0.3);
    const bool forces = random_.Chance(0.3);
    const bool met_pessimistic_lock = random_.Chance(0.3);
    const std::string answer =
        Do(fmt::format("check {0} now={1} caller={1} {2} {3} {4}", txn.start, now_, creates ? "create" : "",
                       forces ? "force" : "", met_pessimistic_lock ? "pessimistic" : ""));
    if (!txn.commit.empty()) return Require(answer == "committed at " + txn.commit, "a commit is final");
    const bool has_expired = now_ > txn.start + txn.ttl_ms && (forces || !txn.is_async || !IsPrewritten(txn));
    const bool must_end = txn.is_rolled_back || (holder_ == txn.start ? has_expired : creates);
    Require(answer.starts_with("rolled back") == must_end, "a question ends a dead transaction, and no other");
    // Whoever has met a pessimistic lock only removes that, and the transaction may lock the key again.
    txn.is_rolled_back |= must_end && (!met_pessimistic_lock || IsPrewritten(txn));
    if (must_end && !txn.is_rolled_back) trial_.Saw("only unlocked");
    if (holder_ == txn.start) trial_.Saw(must_end ? "expired" : "alive");
    if (must_end) return End(txn);
    if (answer.ends_with("pushed")) newest_read_ = now_;  // The caller reads past the lock.
  }

  /// The question by which an async commit is resolved. Its answer must stay true.
  void AskSecondary(Transaction& txn) {
    const std::string answer = Do(fmt::format("secondary {}", txn.start));
    if (!txn.commit.empty()) return Require(answer == "committed at " + txn.commit, "a commit is final");
    if (IsPrewritten(txn)) return Require(answer.starts_with("locked"), "a prewritten secondary stays locked");
    Require(answer.starts_with("rolled back"), "a secondary that is not prewritten never will be");
    trial_.Saw(holder_ == txn.start ? "pessimistic secondary" : "missing secondary");
    txn.is_rolled_back = true;
    End(txn);
  }

  void Read() {
    const uint64_t at = now_ - random_.Skewed(now_ - 1);
    const std::string answer = Do(fmt::format("read {}", at));
    if (answer.starts_with("locked by")) {
      trial_.Saw("blocked read");
      return Require(holder_ != 0 && holder_ <= at && IsPrewritten(Holder()) && Holder().write != "lock",
                     "only a write that may commit before a read blocks it");
    }
    Require(answer == ValueAt(at * kFine), "a read sees the last commit before it");
    newest_read_ = std::max(newest_read_, at);
  }

  Trial& trial_;
  Random& random_;
  testing::OneKey key_;
  uint64_t now_ = 10;
  std::vector<Transaction> transactions_;
  uint64_t holder_ = 0;  ///< The start of the transaction that has the lock; 0: none has.
  uint64_t newest_commit_ = 0;
  uint64_t newest_read_ = 0;
  std::map<uint64_t, std::string> values_ = {{0, "nothing"}};  ///< By commit timestamp.
};

void TryTransactions(Trial& trial) {
  Contest contest(trial);
  for (int step = 0; step < 120; ++step) contest.Step();
}

void TryGarbage(Trial& trial) {
  Random& random = trial.random;
  std::vector<txn::Version> versions;
  std::set<std::pair<ColumnFamily, Bytes>> rows;
  for (uint64_t commit = 2 * random.Below(7); commit > 0; commit -= 2) {
    txn::CommitRecord record{.kind = static_cast<txn::CommitKind>(random.Below(4)), .start = Timestamp(commit - 1)};
    if (record.kind == txn::CommitKind::kPut && random.Chance(0.5)) record.value = "short";
    if (record.kind == txn::CommitKind::kPut && !record.value)
      rows.emplace(ColumnFamily::kData, txn::VersionKey("k", record.start));
    rows.emplace(ColumnFamily::kWrite, txn::VersionKey("k", Timestamp(commit)));
    trial.Note(fmt::format("commit {}: kind {}, short value {}", commit, static_cast<int>(record.kind),
                           record.value.has_value()));
    versions.push_back({.commit = Timestamp(commit), .record = record});
  }
  // The rows from which a reader gets its value.
  const auto read = [&]() -> std::set<std::pair<ColumnFamily, Bytes>> {
    for (const txn::Version& version : versions) {
      const std::pair record(ColumnFamily::kWrite, txn::VersionKey("k", version.commit));
      if (!rows.contains(record) || !version.record.changes()) continue;
      if (version.record.kind == txn::CommitKind::kDelete) break;
      const std::pair value(ColumnFamily::kData, txn::VersionKey("k", version.record.start));
      return {record, rows.contains(value) ? value : record};
    }
    return {};
  };
  const auto needed = read();
  const auto is_put = [](const txn::Version& version) { return version.record.kind == txn::CommitKind::kPut; };
  if (needed.empty() && std::ranges::any_of(versions, is_put)) trial.Saw("delete over a put");
  for (const RowChange& row : txn::DecideGarbage("k", versions)) {
    trial.Note(fmt::format("remove {} from family {}", Printable(row.key), static_cast<int>(row.family)));
    ORRERY_ASSERT(!row.value && rows.erase({row.family, row.key}) == 1);
    ORRERY_ASSERT(read() == needed);
  }
  ORRERY_ASSERT(rows == needed);
}

}  // namespace

Subject TransactionsSubject() {
  return {.name = "transactions",
          .law = "outcomes are final, reads are repeatable, conflicts are found, and nothing else is refused",
          .run = TryTransactions,
          .states = 10,
          .cases = {"prewrite after a rollback", "write conflict", "harmless lost lock", "fatal lost lock",
                    "commit too early", "one phase", "rollback after a commit", "expired", "alive", "blocked read",
                    "only unlocked", "pessimistic secondary", "missing secondary"}};
}

Subject GarbageSubject() {
  return {.name = "garbage",
          .law = "no part of a removal changes a read, and the whole leaves only what is read",
          .run = TryGarbage,
          .states = 15,
          .least = 11,
          .cases = {"delete over a put"}};
}

}  // namespace orrery::faults::decisions
