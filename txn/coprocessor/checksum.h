#pragma once

#include "txn/coprocessor/executor.h"

namespace orrery::cop {

/// Answers a tipb.ChecksumRequest with a serialized tipb.ChecksumResponse: the PairChecksum of the request's pairs.
/// Suspends and fails as they do. kInvalidArgument: it asks for another algorithm, or for rewritten keys.
Result<Bytes> Checksum(const tipb::ChecksumRequest& request, const OpenPairs& open);

}  // namespace orrery::cop
