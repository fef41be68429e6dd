#include "workloads/txn/version_ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace orrery {
namespace {

std::string ContentName(const VersionLedger::Content& content) {
  return content ? "value " + std::to_string(*content) : "nothing";
}

std::string ReadName(const VersionLedger::Read& read) {
  return "the read of " + Printable(read.key) + " as of " + ToString(read.at);
}

}  // namespace

VersionLedger::Id VersionLedger::Begin(Timestamp start, const std::map<Bytes, Content>& writes, bool pessimistic) {
  for (const auto& [key, content] : writes) writes_[key].push_back({.txn = txns_.size(), .content = content});
  txns_.push_back({.start = start, .pessimistic = pessimistic});
  return txns_.size() - 1;
}

void VersionLedger::Committed(Id id, Timestamp commit) {
  txns_.at(id).commit = commit;
  newest_commit_ = std::max(newest_commit_, commit);
}

void VersionLedger::AddFreshTimestamp(Timestamp floor, Timestamp fresh) {
  if (fresh >= floor || !stale_timestamp_.empty()) return;
  stale_timestamp_ = "timestamp " + ToString(fresh) + " was asked for after the commit at " + ToString(floor) +
                     " was acknowledged, and does not show it";
}

const std::vector<VersionLedger::Write>& VersionLedger::WritesTo(const Bytes& key) const {
  const auto found = writes_.find(key);
  return found == writes_.end() ? no_writes_ : found->second;
}

Timestamp VersionLedger::NewestCommit(const Bytes& key, Timestamp at, bool only_unlocked) const {
  Timestamp newest;
  for (const Write& write : WritesTo(key)) {
    const Txn& txn = txns_[write.txn];
    if (txn.commit <= at && (txn.unlocked || !only_unlocked)) newest = std::max(newest, txn.commit);
  }
  return newest;
}

std::map<Bytes, VersionLedger::Versions> VersionLedger::VersionsByKey() const {
  std::map<Bytes, Versions> all;
  for (const auto& [key, writes] : writes_) {
    Versions& versions = all[key];
    for (const Write& write : writes) {
      const Txn& txn = txns_[write.txn];
      if (txn.commit != Timestamp()) {
        versions.committed.emplace(txn.commit, &write);
      } else if (!txn.aborted) {
        versions.open.push_back(&write);
      }
    }
  }
  return all;
}

std::string VersionLedger::FindOverlap(const Bytes& key, const Versions& versions) const {
  Timestamp earlier;
  for (const auto& [commit, write] : versions.committed) {
    const Txn& txn = txns_[write->txn];
    if (txn.pessimistic ? earlier == commit : earlier > txn.start) {
      return "transaction " + ToString(txn.start) + " committed to " + Printable(key) + " at " + ToString(commit) +
             ", although another had at " + ToString(earlier);
    }
    earlier = commit;
  }
  return "";
}

std::string VersionLedger::FindOverlap(const Bytes& key, const Versions& versions,
                                       const std::map<Id, Evidence>& unknown) const {
  for (const Write* write : versions.open) {
    const Txn& txn = txns_[write->txn];
    const auto evidence = unknown.find(write->txn);
    if (txn.pessimistic || evidence == unknown.end() || evidence->second.seen == nullptr) continue;
    const Read* missed = evidence->second.missed;
    const Timestamp committed_after = missed == nullptr ? txn.start : missed->at;
    // Known commits do not overlap each other, so the next one began first.
    const auto next = versions.committed.upper_bound(txn.start);
    if (next == versions.committed.end()) continue;
    const Txn& rival = txns_[next->second->txn];
    if (rival.pessimistic || rival.start > committed_after) continue;
    return ReadName(*evidence->second.seen) + " shows transaction " + ToString(txn.start) + ", although transaction " +
           ToString(rival.start) + " committed to " + Printable(key) + " at " + ToString(rival.commit);
  }
  return "";
}

VersionLedger::Explanation VersionLedger::Explain(const Read& read, const Versions& versions) const {
  const auto end = versions.committed.upper_bound(read.at);
  const bool has_version = end != versions.committed.begin();
  const Timestamp oldest = read.oldest ? *read.oldest : has_version ? std::prev(end)->first : Timestamp();
  Explanation explanation;
  explanation.by_known = oldest == Timestamp() && !read.found;
  for (auto version = end; version != versions.committed.begin() && (--version)->first >= oldest;) {
    explanation.by_known |= version->second->content == read.found;
  }
  for (const Write* write : versions.open) {
    const Txn& txn = txns_[write->txn];
    // A pessimistic transaction follows the commits that were begun before it held the lock, whenever it started.
    const bool is_newer =
        txn.pessimistic && has_version ? std::prev(end)->second->txn < write->txn : oldest <= txn.start;
    if (!is_newer || txn.start >= read.at) continue;
    (write->content == read.found ? explanation.matching : explanation.others).push_back(write->txn);
  }
  return explanation;
}

const VersionLedger::Read* VersionLedger::CollectEvidence(const std::map<Bytes, Versions>& versions,
                                                          std::map<Id, Evidence>& unknown) const {
  const auto note_missed = [&unknown](Id id, const Read& read) {
    const Read*& missed = unknown[id].missed;
    if (missed == nullptr || read.at > missed->at) missed = &read;
  };
  const Versions none;
  std::vector<std::pair<const Read*, Explanation>> showing_unknown;
  for (const Read& read : reads_) {
    const auto of_key = versions.find(read.key);
    Explanation explanation = Explain(read, of_key == versions.end() ? none : of_key->second);
    if (!explanation.by_known && explanation.matching.empty()) return &read;
    if (read.oldest) continue;
    if (explanation.matching.empty()) {
      for (const Id id : explanation.others) note_missed(id, read);
    } else if (!explanation.by_known && explanation.matching.size() == 1) {
      const Read*& seen = unknown[explanation.matching[0]].seen;
      if (seen == nullptr || read.at < seen->at) seen = &read;
      showing_unknown.emplace_back(&read, std::move(explanation));
    }
  }
  // Whatever started after such a transaction was first seen would have overwritten it.
  for (const auto& [read, explanation] : showing_unknown) {
    const Timestamp first_seen = unknown.at(explanation.matching[0]).seen->at;
    for (const Id id : explanation.others) {
      if (txns_[id].start >= first_seen) note_missed(id, *read);
    }
  }
  return nullptr;
}

std::string VersionLedger::DescribeWrongRead(const Read& read) const {
  const Timestamp expected = read.oldest ? *read.oldest : NewestCommit(read.key, read.at);
  std::string words = ReadName(read) + " found " + ContentName(read.found);
  if (expected == Timestamp()) words += "; no commit to the key had to be visible";
  for (const Write& write : WritesTo(read.key)) {
    const Txn& txn = txns_[write.txn];
    const bool committed = txn.commit != Timestamp();
    if (!(committed && txn.commit == expected) && !(read.found && write.content == read.found)) continue;
    const std::string outcome = txn.aborted ? "aborted" : "has an unknown outcome";
    words += "; transaction " + ToString(txn.start) + " wrote " + ContentName(write.content) + " and " +
             (committed ? "committed at " + ToString(txn.commit) : outcome);
  }
  return words;
}

LawReport VersionLedger::Judge() const {
  const std::map<Bytes, Versions> versions = VersionsByKey();
  for (const auto& [key, of_key] : versions) {
    if (std::string words = FindOverlap(key, of_key); !words.empty())
      return LawReport::Broken("lost-update", std::move(words));
  }
  std::map<Id, Evidence> unknown;
  if (const Read* wrong = CollectEvidence(versions, unknown)) {
    return LawReport::Broken("wrong-version", DescribeWrongRead(*wrong));
  }
  for (const auto& [id, evidence] : unknown) {
    if (evidence.seen == nullptr || evidence.missed == nullptr || evidence.missed->at < evidence.seen->at) continue;
    return LawReport::Broken("torn-transaction", ReadName(*evidence.seen) + " shows transaction " +
                                                     ToString(txns_[id].start) + ", and " + ReadName(*evidence.missed) +
                                                     " does not");
  }
  for (const auto& [key, of_key] : versions) {
    std::string words = FindOverlap(key, of_key, unknown);
    if (!words.empty()) return LawReport::Broken("lost-update", std::move(words));
  }
  return stale_timestamp_.empty() ? LawReport::Holds() : LawReport::Broken("wrong-version", stale_timestamp_);
}

}  // namespace orrery
