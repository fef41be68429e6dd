#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/status.h"

namespace tipb {
class AnalyzeReq;
class DAGRequest;
}  // namespace tipb

/// Checks that refuse requests whose answer would depend on a feature that is not implemented. Nothing here suspends.
namespace orrery::cop {

/// Returns kInvalidArgument with the message "`what` is not supported".
Status Unsupported(const std::string& what);

/// Fails with kInvalidArgument, naming the request's first unsupported field or column. Expressions are checked later,
/// when they are built and evaluated.
Status CheckSupported(const tipb::DAGRequest& request);
Status CheckSupported(const tipb::AnalyzeReq& request);

/// How strings compare.
enum class Collation : uint8_t {
  kBytes,
  kPaddedBytes,  ///< Trailing spaces do not count.
  kUnsupported,
};

/// Returns the collation for a tipb id. TiDB negates MySQL's id when it applies collations; other ids compare bytes.
Collation CollationOf(int32_t id);
/// Returns a collation's name for error messages.
std::string CollationName(int32_t id);

}  // namespace orrery::cop
