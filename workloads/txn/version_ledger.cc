#include "workloads/txn/version_ledger.h"

#include <algorithm>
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

VersionLedger::Id VersionLedger::Begin(Timestamp start, const std::map<Bytes, Content>& writes) {
  for (const auto& [key, content] : writes) writes_[key].push_back({.txn = txns_.size(), .content = content});
  txns_.push_back({.start = start});
  return txns_.size() - 1;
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

std::string VersionLedger::FindOverlap() const {
  for (const auto& [key, writes] : writes_) {
    std::vector<std::pair<Timestamp, Timestamp>> commits_and_starts;
    for (const Write& write : writes) {
      const Txn& txn = txns_[write.txn];
      if (txn.commit != Timestamp()) commits_and_starts.emplace_back(txn.commit, txn.start);
    }
    std::sort(commits_and_starts.begin(), commits_and_starts.end());
    for (size_t i = 1; i < commits_and_starts.size(); ++i) {
      const auto [commit, start] = commits_and_starts[i];
      const Timestamp earlier = commits_and_starts[i - 1].first;
      if (earlier <= start) continue;
      return "transaction " + ToString(start) + " committed to " + Printable(key) + " at " + ToString(commit) +
             ", although another had at " + ToString(earlier);
    }
  }
  return "";
}

bool VersionLedger::Explain(const Read& read, std::map<Id, Evidence>& unknown) const {
  const Timestamp oldest = read.oldest ? *read.oldest : NewestCommit(read.key, read.at);
  bool by_known = oldest == Timestamp() && !read.found;
  std::vector<Id> matching;
  std::vector<Id> others;
  for (const Write& write : WritesTo(read.key)) {
    const Txn& txn = txns_[write.txn];
    if (txn.commit != Timestamp()) {
      by_known |= write.content == read.found && oldest <= txn.commit && txn.commit <= read.at;
    } else if (!txn.aborted && oldest <= txn.start && txn.start < read.at) {
      (write.content == read.found ? matching : others).push_back(write.txn);
    }
  }
  if (read.oldest) return by_known || !matching.empty();
  if (!by_known && matching.size() == 1) {
    const Read*& seen = unknown[matching[0]].seen;
    if (seen == nullptr || read.at < seen->at) seen = &read;
  }
  for (size_t i = 0; by_known && matching.empty() && i < others.size(); ++i) {
    const Read*& missed = unknown[others[i]].missed;
    if (missed == nullptr || read.at > missed->at) missed = &read;
  }
  return by_known || !matching.empty();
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
  if (std::string overlap = FindOverlap(); !overlap.empty())
    return LawReport::Broken("lost-update", std::move(overlap));
  std::map<Id, Evidence> unknown;
  for (const Read& read : reads_) {
    if (!Explain(read, unknown)) return LawReport::Broken("wrong-version", DescribeWrongRead(read));
  }
  for (const auto& [id, evidence] : unknown) {
    if (evidence.seen == nullptr || evidence.missed == nullptr || evidence.missed->at < evidence.seen->at) continue;
    return LawReport::Broken("torn-transaction", ReadName(*evidence.seen) + " shows transaction " +
                                                     ToString(txns_[id].start) + ", and " + ReadName(*evidence.missed) +
                                                     " does not");
  }
  return LawReport::Holds();
}

}  // namespace orrery
