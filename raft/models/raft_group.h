#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <iterator>

#include "raft/models/check.h"

/// The steps of Raft that several models share. A group `g` is a struct of arrays by store: `term`, `leads`, `applied`,
/// `length`, `log`, and `acked`, by leader and follower. The functions at the end also need `lease` and `commit`. Log
/// indexes count from 1. States are hashed as bytes, so the bit fields of an entry must leave no bit unused.
namespace orrery::models {

constexpr int kStores = 3;
/// A permutation of the stores: element i is the new number of store i.
using StoreNames = uint8_t[kStores];

/// A hash that is equal for states that differ only by the names of their stores. rename(n, to) changes a copy of `s`.
template <class State, class Rename>
uint64_t HashUnderAllNames(const State& s, Rename&& rename) {
  static constexpr StoreNames kNames[] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
  uint64_t least = UINT64_MAX;
  for (const StoreNames& to : kNames) {
    State n = s;
    rename(n, to);
    least = std::min(least, HashBytes(&n, sizeof n));
  }
  return least;
}

/// Copies the replicas of `from` into `g`, under their new names.
template <class Group>
void RenameReplicas(const Group& from, const StoreNames& to, Group& g) {
  for (int i = 0; i < kStores; ++i) {
    const int t = to[i];
    g.term[t] = from.term[i], g.leads[t] = from.leads[i], g.applied[t] = from.applied[i], g.length[t] = from.length[i];
    if constexpr (requires { g.lease; }) g.lease[t] = from.lease[i], g.commit[t] = from.commit[i];
    std::memcpy(g.log[t], from.log[i], sizeof from.log[i]);
    for (int j = 0; j < kStores; ++j) g.acked[t][to[j]] = from.acked[i][j];
  }
}

/// The leader `l` appends an entry to its log. Requires: the log is not full.
template <class Group, class Entry>
void AppendOwnEntry(Group& g, int l, Entry entry) {
  g.log[l][g.length[l]++] = entry;
  g.acked[l][l] = g.length[l];
}

/// The follower `f` takes the term of the leader `l` and the first entry that it lacks, and drops what conflicts with
/// that. Returns the index up to which their logs now agree.
template <class Group>
int ReplicateOneEntry(Group& g, int l, int f) {
  g.term[f] = g.term[l];
  int same = 0;
  while (same < g.length[l] && same < g.length[f] && g.log[l][same] == g.log[f][same]) ++same;
  if (same < g.length[l]) {
    g.log[f][same] = g.log[l][same];
    for (int i = ++same; i < std::ssize(g.log[f]); ++i) g.log[f][i] = {};
    g.length[f] = static_cast<uint8_t>(same);
  }
  if (g.log[l][same - 1].term == g.term[l]) g.acked[l][f] = static_cast<uint8_t>(same);
  return same;
}

/// The last index of the leader's own term that a quorum has acknowledged; 0 if there is none.
template <class Group>
int QuorumIndex(const Group& g, int l) {
  for (int i = g.length[l]; i > 0; --i) {
    int have = 0;
    for (int f = 0; f < kStores; ++f) have += g.acked[l][f] >= i;
    if (have >= 2 && g.log[l][i - 1].term == g.term[l]) return i;
  }
  return 0;
}

/// Whether the log of the candidate `c` is at least as new as that of the voter `v`.
template <class Group>
bool DeservesVote(const Group& g, int c, int v) {
  const auto last_term = [&](int i) -> int { return g.length[i] == 0 ? 0 : g.log[i][g.length[i] - 1].term; };
  return last_term(c) > last_term(v) || (last_term(c) == last_term(v) && g.length[c] >= g.length[v]);
}

template <class Group>
void BecomeFollower(Group& g, int i) {
  g.leads[i] = g.lease[i] = g.commit[i] = 0;
  for (uint8_t& a : g.acked[i]) a = 0;
}

/// `c` becomes the leader by the vote of `v`, for the term of `first`, which it appends.
template <class Group, class Entry>
void BecomeLeader(Group& g, int c, int v, Entry first) {
  BecomeFollower(g, c);
  BecomeFollower(g, v);
  g.term[c] = g.term[v] = first.term;
  g.leads[c] = 1;
  AppendOwnEntry(g, c, first);
}

/// Whether replica `i` holds an entry that it has not applied, and may know that the first such entry is committed.
template <class Group>
bool CanApplyNext(const Group& g, int i) {
  const int next = g.applied[i] + 1;
  if (next > g.length[i]) return false;
  bool committed = g.leads[i] && g.commit[i] >= next;
  for (int l = 0; l < kStores; ++l)
    committed |= g.leads[l] && g.term[l] == g.term[i] && g.commit[l] >= next && g.acked[l][i] >= next;
  return committed;
}

}  // namespace orrery::models
