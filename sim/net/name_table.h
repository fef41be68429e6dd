#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery::sim {

/// What the simulated name server says about one host name.
struct NameRecord {
  std::vector<NodeId> machines = {};  ///< The machines whose addresses the name has. Empty: the name is unknown.
  Duration delay = {};                ///< How long each lookup takes.
  bool fails = false;                 ///< The name server fails, so nobody learns whether the name exists.
  NodeId known_only_to = {};          ///< If this is valid, the name is unknown on all other machines.

  /// Returns the machines that `asker` gets, with its own first, as the C library sorts them. kNotFound: the name is
  /// unknown. kUnavailable: the name server fails.
  Result<std::vector<NodeId>> AnswerFor(NodeId asker) const;
};

/// The host names of a world. An address whose host has no record leads to whichever node the caller means.
class NameTable {
 public:
  void Set(const std::string& host, NameRecord record) { records_[host] = std::move(record); }
  /// Returns the record for the host of `address`, which is "host:port"; null if it has none. The result is valid until
  /// the next Set.
  const NameRecord* Find(std::string_view address) const;
  bool empty() const { return records_.empty(); }

  /// Returns how long the machine `from` needs to find the machine `to` at one of `addresses`, or an error if none of
  /// them leads there.
  Result<Duration> TimeToFind(NodeId from, NodeId to, const std::vector<std::string>& addresses) const;

 private:
  std::map<std::string, NameRecord, std::less<>> records_;
};

}  // namespace orrery::sim
