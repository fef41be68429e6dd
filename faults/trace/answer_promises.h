#pragma once

#include <functional>

#include "faults/trace/answer_audit.h"
#include "faults/trace/promise_ledger.h"

namespace google::protobuf {
class Message;
}

namespace orrery::faults {

/// The audit and the ledger that receive the promises in one store's answers. The references must outlive every
/// AnswerJudge.
struct PromiseSinks {
  StoreId store;
  AnswerAudit& answers;
  PromiseLedger& ledger;
};

/// Takes a response of the type that belongs to its request. Does not suspend.
using AnswerJudge = std::function<void(const google::protobuf::Message& response)>;

/// Translates the answer to a transactional request into what it promises, apart from the rows that it returns
/// (snapshot_read.h). Call it when the request arrives. Empty for a request that promises nothing.
AnswerJudge JudgeOfAnswerTo(const google::protobuf::Message& request, const PromiseSinks& sinks);

}  // namespace orrery::faults
