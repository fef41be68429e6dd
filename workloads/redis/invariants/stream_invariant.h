#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// Checks a stream that several clients append to and nobody trims: ids grow in real time, an entry that was
/// acknowledged or read stays, and no entry appears twice, without an XADD, or among those that a reader has passed.
/// Nothing suspends.
class StreamInvariant {
 public:
  /// Milliseconds and sequence number.
  using Id = std::pair<uint64_t, uint64_t>;
  struct Entry {
    Id id;
    Bytes value;  ///< Unique.
  };

  /// The greatest id that was acknowledged or read; 0-0 if there is none.
  Id newest() const { return entries_.empty() ? Id() : entries_.rbegin()->first; }

  /// An XADD of `value` is about to be sent.
  void OnSent(const Bytes& value) { sent_.insert(value); }
  /// It certainly had no effect.
  void OnRefused(const Bytes& value);
  /// `newest_before`, here and below: newest() before the command was sent.
  void OnAdded(const Entry& entry, Id newest_before);
  /// A read of everything behind `after` returned `entries`.
  void OnRead(Id after, const std::vector<Entry>& entries, Id newest_before);

  /// The first violation; empty if there is none.
  const std::string& violation() const { return violation_; }

  /// "5-3".
  static std::string ToText(Id id) { return std::to_string(id.first) + "-" + std::to_string(id.second); }

 private:
  void Learn(const Entry& entry);
  void Report(Id id, const std::string& problem);

  std::set<Bytes> sent_;
  std::map<Id, Bytes> entries_;
  std::map<Bytes, Id> ids_;
  Id read_until_ = {};  ///< Reads have returned all entries up to this one.
  std::string violation_;
};

}  // namespace orrery
