#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/status.h"

namespace tipb {
class AnalyzeReq;
class DAGRequest;
}  // namespace tipb

/// Refuses what would change an answer and is not implemented. Nothing here suspends.
namespace orrery::cop {

/// kInvalidArgument: "`what` is not supported".
Status Unsupported(const std::string& what);

/// kInvalidArgument naming the first such field or column. Expressions are checked where they are built and evaluated.
Status CheckSupported(const tipb::DAGRequest& request);
Status CheckSupported(const tipb::AnalyzeReq& request);

/// How strings compare.
enum class Collation : uint8_t {
  kBytes,
  kPaddedBytes,  ///< Trailing spaces do not count.
  kUnsupported,
};

/// `id` as tipb has it: TiDB negates MySQL's id when it applies collations, and otherwise compares bytes.
Collation CollationOf(int32_t id);
/// For error messages.
std::string CollationName(int32_t id);

}  // namespace orrery::cop
