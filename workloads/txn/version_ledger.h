#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "workloads/workload.h"

namespace orrery {

/// Checks reads by their timestamps: a read returns the newest version that was committed at or before its timestamp. A
/// transaction of unknown outcome may commit at any one timestamp after its start, or never. An optimistic transaction
/// must not overlap an earlier commit to one of its keys. Nothing here suspends.
class VersionLedger {
 public:
  using Id = size_t;
  /// The number of a value (values.h); empty: the key is absent.
  using Content = std::optional<uint64_t>;

  struct Read {
    Bytes key;
    Timestamp at;
    Content found;
    /// For reads that may miss recent commits: the oldest version that is allowed. Zero allows the initial absence.
    std::optional<Timestamp> oldest = std::nullopt;
  };

  /// Its outcome is unknown until one of the next two is called. Requires: it has not begun to commit, and if it is
  /// pessimistic, it has locked all these keys.
  Id Begin(Timestamp start, const std::map<Bytes, Content>& writes, bool pessimistic = false);
  void Committed(Id id, Timestamp commit);
  void Aborted(Id id) { txns_.at(id).aborted = true; }
  /// None of the keys of a committed transaction is locked any more.
  void Unlocked(Id id) { txns_.at(id).unlocked = true; }
  void Add(Read read) { reads_.push_back(std::move(read)); }
  /// `fresh` was asked for when newest_commit() was `floor`, so a read at it must not miss that commit.
  void AddFreshTimestamp(Timestamp floor, Timestamp fresh);

  /// Of any key, as far as it is known.
  Timestamp newest_commit() const { return newest_commit_; }
  /// The newest commit to `key` that is known so far, up to `at`; zero if there is none.
  Timestamp NewestCommit(const Bytes& key, Timestamp at, bool only_unlocked = false) const;

  /// Broken as "lost-update", "wrong-version" or "torn-transaction".
  LawReport Judge() const;

 private:
  struct Txn {
    Timestamp start;
    bool pessimistic = false;
    Timestamp commit = {};
    bool aborted = false;
    bool unlocked = false;
  };
  struct Write {
    Id txn = 0;
    Content content;
  };
  /// The reads that bound the commit timestamp of a transaction whose outcome is unknown.
  struct Evidence {
    const Read* seen = nullptr;    ///< The earliest read that shows it.
    const Read* missed = nullptr;  ///< The latest that does not.
  };
  /// The writes to one key that have not been aborted.
  struct Versions {
    std::multimap<Timestamp, const Write*> committed;
    std::vector<const Write*> open;
  };
  /// The writes that could explain the result of a read.
  struct Explanation {
    bool by_known = false;
    std::vector<Id> matching;  ///< Of unknown outcome, with the content that was found.
    std::vector<Id> others;    ///< Of unknown outcome, and visible if they have committed by the read's timestamp.
  };

  const std::vector<Write>& WritesTo(const Bytes& key) const;
  std::map<Bytes, Versions> VersionsByKey() const;
  std::string FindOverlap(const Bytes& key, const Versions& versions) const;
  /// The same for the transactions of unknown outcome that a read has shown.
  std::string FindOverlap(const Bytes& key, const Versions& versions, const std::map<Id, Evidence>& unknown) const;
  Explanation Explain(const Read& read, const Versions& versions) const;
  /// Fills in `unknown`. Returns the first read that no version explains, or null.
  const Read* CollectEvidence(const std::map<Bytes, Versions>& versions, std::map<Id, Evidence>& unknown) const;
  std::string DescribeWrongRead(const Read& read) const;

  std::vector<Txn> txns_;
  std::map<Bytes, std::vector<Write>> writes_;
  std::vector<Write> no_writes_;
  std::vector<Read> reads_;
  Timestamp newest_commit_;
  std::string stale_timestamp_;  ///< Words about the first.
};

}  // namespace orrery
