#pragma once

#include "txn/coprocessor/context.h"
#include "txn/coprocessor/executor.h"

namespace orrery {
class Clock;
}

namespace orrery::cop {

// The types of a coprocessor.Request.
inline constexpr int64_t kDagRequest = 103;
inline constexpr int64_t kAnalyzeRequest = 104;
inline constexpr int64_t kChecksumRequest = 105;

/// What a request keeps until its answer may take so much memory.
inline constexpr size_t kRequestMemoryMax = size_t{256} << 20;

/// The request in `data`. It lives in `arena`, which frees it without recursion; to copy or to serialize it takes the
/// main stack. kInvalidArgument: it is malformed, or nested too deeply. Does not suspend.
Result<tipb::DAGRequest*> ParseDag(ByteView data, google::protobuf::Arena& arena);

/// Whether the request can be answered in pages: later rows do not depend on earlier ones.
bool InPages(const tipb::DAGRequest& request);

/// Whether the request's scan goes from its last key to its first.
bool IsDescending(const tipb::DAGRequest& request);

/// Works out a request over the pairs that it names. Suspends as they do. An error of SQL's stands in the response.
/// Requests that neither gather, sort nor limit end after `rows_max` rows, if it is not 0, or some megabytes; the pairs
/// know how far they came. kInvalidArgument: it makes no sense, or asks for something that is not there; other errors
/// as the pairs have them. Execution summaries need `clock`.
Result<tipb::SelectResponse> RunDag(const tipb::DAGRequest& request, const OpenPairs& open,
                                    size_t memory_max = kRequestMemoryMax, uint64_t rows_max = 0,
                                    MemoryAccount* account = nullptr, Clock* clock = nullptr);

}  // namespace orrery::cop
