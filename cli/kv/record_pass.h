#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <span>
#include <string>

#include "cli/kv/load.h"
#include "runtime/fiber/mutex.h"

namespace orrery::cli {

/// Takes every record of a file through one function, many at a time and those of one key in their order. The memory it
/// takes does not depend on the size of the file.
class RecordPass {
 public:
  /// May suspend. An error ends the pass.
  using Work = std::function<Status(const Record&)>;
  /// The same for several records, with different keys in ascending order.
  using BatchWork = std::function<Status(std::span<const Record>)>;

  /// Both outlive the pass. `what` names it in its line of progress.
  RecordPass(Session& session, const LoadOptions& options, std::string what)
      : session_(session), options_(options), what_(std::move(what)) {}

  /// The first error of the text or of `work`, except that an unknown outcome goes before others: all that was begun is
  /// waited for. Suspends.
  Status Run(const Work& work);
  /// Like Run, but records that have to wait for their turn share it, and the records of a file are sorted in portions.
  /// An error of `work` is returned as it is.
  Status RunInBatches(const BatchWork& work, size_t batch_bytes_max);
  /// One record at a time, in a single pass over the text. The first error of the text or of `work`. Suspends.
  Status RunInOrder(const Work& work);

  uint64_t records() const { return records_; }  ///< For which `work` returned ok.
  uint64_t bytes() const { return bytes_; }      ///< Of the text, as far as it was read.

 private:
  /// How many records a file holds, all of them well-formed; 0 for what can be read only once. Suspends.
  Result<uint64_t> Count();
  void PrintWarnings(const RecordReader& reader) const;
  void AwaitTurn(const Record& record);
  void DoBatch(const BatchWork& work, size_t bytes_max);
  void Note(const Status& status);

  Session& session_;
  const LoadOptions& options_;
  const std::string what_;
  Condition ended_{"a record ended"};
  std::deque<Record> waiting_;  ///< They count as under way.
  std::set<Bytes> keys_under_way_;
  size_t bytes_under_way_ = 0;
  Status error_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace orrery::cli
