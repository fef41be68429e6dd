#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "txn/coprocessor/columns.h"
#include "txn/coprocessor/expression.h"

/// The steps of a request. Each gets its rows from the one before it.
namespace orrery::cop {

/// A stored row or an entry of an index, as clients wrote it.
struct StoredPair {
  Bytes key;
  Bytes value;
};

/// Where stored pairs come from, in order.
class PairSource {
 public:
  virtual ~PairSource() = default;
  /// nullopt: there are no more. May suspend. Errors end the request.
  virtual Result<std::optional<StoredPair>> Next() = 0;
};
/// Those of the request's ranges; `reverse`: the last one first.
using OpenPairs = std::function<std::unique_ptr<PairSource>(bool reverse)>;

class Executor {
 public:
  virtual ~Executor() = default;
  /// Fills in the next row, whose bytes live until the next call; false: there are no more. May suspend. Errors end the
  /// request.
  virtual Result<bool> Next(Row& row) = 0;
  /// How answers write each column.
  virtual const std::vector<DatumForm>& forms() const = 0;
  /// Frees the rows that it and its sources keep, which a destructor could not yield between. Call it last. May
  /// suspend.
  virtual void Release() {}
};

/// Rows of a table. `used`: which of its columns anybody looks at; empty: all.
Result<std::unique_ptr<Executor>> ScanTable(const tipb::TableScan& scan, const OpenPairs& open,
                                            const std::vector<bool>& used = {});
/// Entries of an index: its columns and, if it is asked for, the row's number.
Result<std::unique_ptr<Executor>> ScanIndex(const tipb::IndexScan& scan, const OpenPairs& open);

// What goes through these comes out as it was. `context` outlives them.
Result<std::unique_ptr<Executor>> Select(std::unique_ptr<Executor> source, const tipb::Selection& selection,
                                         Context& context);
std::unique_ptr<Executor> LimitTo(std::unique_ptr<Executor> source, uint64_t limit);
Result<std::unique_ptr<Executor>> TakeTop(std::unique_ptr<Executor> source, const tipb::TopN& top, Context& context);

/// Functions over groups of rows: a row for each group, in the order in which they were met. It has what the functions
/// came to (of an average: the count, then the sum), then the group's key. Of no rows there are no groups.
/// `by_order`: the rows of a group come together, so it ends where the key changes, and is not kept.
Result<std::unique_ptr<Executor>> Aggregate(std::unique_ptr<Executor> source, const tipb::Aggregation& aggregation,
                                            bool by_order, Context& context);

}  // namespace orrery::cop
