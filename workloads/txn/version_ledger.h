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

/// Judges reads by timestamps: a read returns the newest version that was committed at or before its timestamp. A
/// transaction of unknown outcome may commit at any one timestamp after its start, or never. All transactions are
/// optimistic, so two that commit to one key must not overlap. Nothing here suspends.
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

  /// Its outcome is unknown until one of the next two is called.
  Id Begin(Timestamp start, const std::map<Bytes, Content>& writes);
  void Committed(Id id, Timestamp commit) { txns_.at(id).commit = commit; }
  void Aborted(Id id) { txns_.at(id).aborted = true; }
  /// None of the keys of a committed transaction is locked any more.
  void Unlocked(Id id) { txns_.at(id).unlocked = true; }
  void Add(Read read) { reads_.push_back(std::move(read)); }

  /// The newest commit to `key` that is known so far, up to `at`; zero if there is none.
  Timestamp NewestCommit(const Bytes& key, Timestamp at, bool only_unlocked = false) const;

  /// Broken as "lost-update", "wrong-version" or "torn-transaction".
  LawReport Judge() const;

 private:
  struct Txn {
    Timestamp start;
    Timestamp commit = {};
    bool aborted = false;
    bool unlocked = false;
  };
  struct Write {
    Id txn = 0;
    Content content;
  };
  /// What reads tell about the commit timestamp of a transaction of unknown outcome.
  struct Evidence {
    const Read* seen = nullptr;    ///< The earliest read that shows it.
    const Read* missed = nullptr;  ///< The latest that does not.
  };

  const std::vector<Write>& WritesTo(const Bytes& key) const;
  std::string FindOverlap() const;
  /// False if no version explains the read.
  bool Explain(const Read& read, std::map<Id, Evidence>& unknown) const;
  std::string DescribeWrongRead(const Read& read) const;

  std::vector<Txn> txns_;
  std::map<Bytes, std::vector<Write>> writes_;
  std::vector<Write> no_writes_;
  std::vector<Read> reads_;
};

}  // namespace orrery
