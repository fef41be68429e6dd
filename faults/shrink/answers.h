#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "workloads/check/history.h"

namespace orrery::faults {

/// What the operations of one workload returned, looked up by the client and ordinal that its history records.
class Answers {
 public:
  /// `history` is JSON lines (workloads/check/history_json.h). A malformed one has no answers.
  explicit Answers(std::string_view history);

  /// The answer to operation `ordinal` of `client` ("register0/client1"): "ok, key 3 is 7", "failed, without effect"
  /// or "outcome unknown". Steps that ran one after the other are joined by ", then ". Empty if the history does not
  /// hold the operation. Keys and values are escaped.
  std::string Of(const std::string& client, uint64_t ordinal) const;

  /// The keys of that operation that are texts, escaped, and the start timestamps of its transactions.
  struct Touched {
    std::vector<std::string> keys;
    std::vector<uint64_t> starts;
  };
  Touched TouchedBy(const std::string& client, uint64_t ordinal) const;

 private:
  check::History history_;
  std::map<std::pair<std::string, uint64_t>, std::vector<check::OpIndex>> steps_;
};

/// The files that --histories wrote to `folder`, by workload ("register0"). Unreadable ones are left out.
std::map<std::string, std::string> ReadHistories(const std::string& folder);

}  // namespace orrery::faults
