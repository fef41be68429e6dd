#pragma once

#include "txn/coprocessor/executor.h"

namespace orrery::cop {

/// Answers a tipb.ChecksumRequest with a serialized tipb.ChecksumResponse, which holds the PairChecksum of the pairs
/// from `open`. It suspends and fails when reading them does. Fails with kInvalidArgument if the request asks for an
/// unsupported algorithm or for rewritten keys.
Result<Bytes> Checksum(const tipb::ChecksumRequest& request, const OpenPairs& open);

}  // namespace orrery::cop
