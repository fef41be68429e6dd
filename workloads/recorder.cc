#include "workloads/recorder.h"

#include "workloads/values.h"

namespace orrery {

Recorder::Recorder(uint32_t clients, OutcomeTally& outcomes) : outcomes_(outcomes), next_process_(clients) {
  for (uint32_t i = 0; i < clients; ++i) process_of_client_.push_back(i);
}

Recorder::Pending::Pending(Recorder& recorder, WorkloadClient& client, std::span<const check::MicroOp> micros)
    : recorder_(recorder),
      client_(client),
      op_(recorder.Invoke(recorder.process_of_client_.at(client.index), client, micros)) {}

Recorder::Pending::Pending(Recorder& recorder, WorkloadClient& client, std::span<const check::MicroOp> micros, Beside)
    : recorder_(recorder),
      client_(client),
      op_(recorder.Invoke(recorder.next_process_++, client, micros)),
      beside_(true) {}

Recorder::Pending::~Pending() {
  if (!ended_) End(check::Outcome::kUnknown, {});
}

void Recorder::Pending::End(check::Outcome outcome, std::span<const check::MicroOp> results) {
  ORRERY_ASSERT(!ended_);
  ended_ = true;
  recorder_.history_.Complete(op_, outcome, results, recorder_.Now());
  if (outcome == check::Outcome::kUnknown && !beside_)
    recorder_.process_of_client_[client_.index] = recorder_.next_process_++;
}

void Recorder::Pending::SetTimestamps(Timestamp start, Timestamp commit) {
  check::Origin origin = recorder_.history_.origin(op_);
  origin.start_ts = start.value();
  origin.commit_ts = commit.value();
  recorder_.history_.SetOrigin(op_, std::move(origin));
}

void Recorder::Pending::Ok(std::span<const check::MicroOp> results) {
  recorder_.outcomes_.Count(client_, OperationOutcome::Acknowledged());
  End(check::Outcome::kOk, results);
}

void Recorder::Pending::Failed(const Status& status) {
  ORRERY_ASSERT(!status.ok());
  const bool unknown = status.code() == StatusCode::kUnknownOutcome;
  recorder_.outcomes_.Count(client_, status);
  End(unknown ? check::Outcome::kUnknown : check::Outcome::kFail, {});
}

void Recorder::Pending::Refused(RefusalCause cause) {
  recorder_.outcomes_.Count(client_, OperationOutcome::Refused(cause));
  End(check::Outcome::kFail, {});
}

Recorder::Comparison::Comparison(Recorder& recorder, check::Value key)
    : recorder_(recorder),
      read_(check::Read(key)),
      op_(recorder.history_.Invoke(recorder.next_process_++, std::span(&read_, 1), recorder.Now())) {}

Recorder::Comparison::~Comparison() {
  if (!ended_)
    recorder_.history_.Complete(op_, check::Outcome::kFail, std::span<const check::MicroOp>(), recorder_.Now());
}

void Recorder::Comparison::Found(const std::optional<Bytes>& current, const std::optional<Bytes>& expected) {
  ORRERY_ASSERT(!ended_);
  ended_ = true;
  read_.value = current == expected ? recorder_.Text("the expected value, without a swap") : recorder_.Stored(current);
  recorder_.history_.Complete(op_, check::Outcome::kOk, std::span(&read_, 1), recorder_.Now());
}

check::OpIndex Recorder::Invoke(uint32_t process, const WorkloadClient& client,
                                std::span<const check::MicroOp> micros) {
  const check::OpIndex op = history_.Invoke(process, micros, Now());
  if (client.steps == 0 && context_.workload.empty()) return op;
  std::string name = client.steps == 0 ? "final" : "client" + std::to_string(client.index);
  if (!context_.workload.empty()) name = context_.workload + "/" + name;
  history_.SetOrigin(op, {.client = std::move(name), .ordinal = client.steps});
  return op;
}

check::OpIndex Recorder::InvokeAside(const check::MicroOp& micro) {
  return history_.Invoke(next_process_++, std::span(&micro, 1));
}

check::OpIndex Recorder::MayVanish(check::Value key, check::Value value) {
  return InvokeAside(check::Cas(key, value, check::kNil));
}

check::Value Recorder::Stored(const std::optional<Bytes>& bytes) {
  if (!bytes) return check::kNil;
  const std::optional<uint64_t> number = ParseValue(*bytes);
  return number ? Int(*number) : Text("damaged value " + Printable(*bytes));
}

}  // namespace orrery
