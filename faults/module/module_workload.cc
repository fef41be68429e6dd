#include "faults/module/module_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <exception>

#include "client/blocking/client_loop.h"
#include "faults/run/violation.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "sim/crash/inside_module.h"
#include "sim/inside_node.h"

namespace orrery::faults {
namespace {

constexpr Duration kPauseBeforeRepeat = milliseconds(200);
constexpr Duration kStepSleepMax = hours(24);
constexpr size_t kInvariantBytesMax = 64;
constexpr size_t kUserTextBytesMax = 4096;

/// Runs the calls of a ClusterClient on the fiber of the step that makes them.
class FiberLoop final : public ClientLoop {
 public:
  FiberLoop(WorkloadClient& client, Duration timeout, Random pauses)
      : client_(&client), timeout_(timeout), pauses_(pauses) {}

  void EndStep() { client_ = nullptr; }
  bool has_run_a_job() const { return has_run_a_job_; }

  void Run(const Job& job) override {
    WorkloadClient& client = OfStep();
    const sim::InsideModule boundary("", sim::InsideModule::Code::kClient);
    has_run_a_job_ = true;
    job({client.kv, *client.transactions, *client.rpc, *client.pd,
         Deadline::After(client.runtime.clock.Now(), timeout_)});
  }
  std::string ConnectErrors() const override { return ""; }
  Duration Now() override { return Duration(OfStep().runtime.clock.Now().nanos()); }
  void PauseUpTo(Duration longest) override {
    OfStep().runtime.scheduler.SleepFor(Duration(pauses_.Between(0, longest.count())));
  }

 private:
  WorkloadClient& OfStep() const {
    ORRERY_ASSERT_THAT(client_ != nullptr, "a module has kept a client, a transaction or a feed beyond its step");
    return *client_;
  }

  WorkloadClient* client_;
  const Duration timeout_;
  Random pauses_;
  bool has_run_a_job_ = false;
};

/// It becomes part of signatures, and so of file names.
std::string InvariantName(std::string_view given) {
  std::string name(given.empty() ? "failed" : given.substr(0, kInvariantBytesMax));
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_'; }, '-');
  // Reports take this outcome for a success.
  return name == "ok" ? "not-ok" : name;
}

std::string UserText(std::string_view text) {
  return EscapeLine(text.substr(0, kUserTextBytesMax));
}

}  // namespace

class ModuleWorkload::Call final : public simulation::Step {
 public:
  /// `ordinal` is 0 for SetUp and Check.
  Call(ModuleWorkload& workload, WorkloadClient& client, std::string_view actor, uint64_t ordinal,
       orrery::Random random)
      : workload_(workload),
        runtime_(client.runtime),
        actor_(fmt::format("{}/{}", workload.setting_.name, actor)),
        ordinal_(ordinal),
        id_(ordinal == 0 ? 0 : ValueNumber(client.index, ordinal)),
        draws_(random.Split("draws")),
        client_(Connect(client, random.Split("pauses"))) {}
  ~Call() override { loop_->EndStep(); }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  bool has_used_cluster() const { return loop_->has_run_a_job(); }
  const ClusterClient& client() const override { return client_; }
  uint64_t id() const override { return id_; }
  uint64_t Random(uint64_t bound) override { return bound == 0 ? draws_.NextU64() : draws_.Below(bound); }
  std::chrono::sys_time<std::chrono::nanoseconds> Now() override {
    return std::chrono::sys_time<std::chrono::nanoseconds>(std::chrono::nanoseconds(runtime_.clock.WallNow().nanos));
  }
  void Sleep(std::chrono::nanoseconds span) override {
    runtime_.scheduler.SleepFor(std::clamp<Duration>(span, Duration(0), kStepSleepMax));
  }
  void Note(std::string_view text) override { workload_.setting_.trace(actor_, "note", UserText(text)); }
  void Fail(std::string_view invariant, std::string_view evidence) override {
    if (workload_.has_failed()) return;
    const std::string who = ordinal_ == 0 ? actor_ : fmt::format("{} #{}", actor_, ordinal_);
    LawReport& verdict = workload_.verdict_;
    verdict = LawReport::Broken(InvariantName(invariant), fmt::format("{} (says {})", UserText(evidence), who));
    workload_.setting_.trace("invariant", "violation", verdict.law + ": " + verdict.words);
    orrery_violation();
  }

 private:
  ClusterClient Connect(WorkloadClient& client, orrery::Random pauses) {
    auto loop = std::make_unique<FiberLoop>(client, workload_.timeout_, pauses);
    loop_ = loop.get();
    return ClientLoop::MakeClient(std::move(loop), std::chrono::ceil<std::chrono::milliseconds>(workload_.timeout_),
                                  workload_.setting_.cluster);
  }

  ModuleWorkload& workload_;
  Runtime& runtime_;
  const std::string actor_;
  const uint64_t ordinal_;
  const uint64_t id_;
  orrery::Random draws_;
  FiberLoop* loop_ = nullptr;  ///< Owned by `client_` and its copies.
  const ClusterClient client_;
};

Operation ModuleWorkload::Draw(uint32_t /*client*/, Random random) const {
  return {.kind = OperationKind::kStep, .detail = random.NextU64() >> 32};
}

ModuleWorkload::~ModuleWorkload() {
  const sim::InsideModule boundary(name_, sim::InsideModule::Code::kAlone);
  user_.reset();
}

Status ModuleWorkload::Invoke(Method method, Call& call) {
  using enum sim::InsideModule::Code;
  const sim::InsideModule boundary(name_, method == &simulation::Workload::Run ? kStep : kAlone);
  try {
    if (user_ == nullptr) user_.reset(make_());
    return (user_.get()->*method)(call);
  } catch (const std::exception& error) {
    if (!has_failed()) thrown_ = Thrown{.type = &typeid(error), .stack = sim::LastThrowOfModule()};
    call.Fail("exception", error.what());
    return Status(StatusCode::kCancelled, "an exception ended it");
  }
}

LawReport ModuleWorkload::JudgeOperations() {
  if (!thrown_ || Fiber::Current() != nullptr) return verdict_;  // A fiber's stack is too small for naming frames.
  const sim::OutsideNode outside;
  const std::vector<sim::StackFrame> frames = sim::TellingFrames(thrown_->stack.Frames(), true);
  verdict_.kind =
      fmt::format("{} @ {}", sim::PlainTypeName(*thrown_->type), frames.empty() ? name_ : sim::PlaceWithCaller(frames));
  verdict_.words += sim::FramesText(frames);
  thrown_.reset();
  return verdict_;
}

Status ModuleWorkload::Insist(Method method, std::string_view actor, WorkloadClient& client, Deadline deadline) {
  while (true) {
    Call call(*this, client, actor, 0, client.random);
    Status status = Invoke(method, call);
    if (has_failed()) return Status::Ok();
    if (status.ok() || deadline.PassedAt(client.runtime.clock.Now())) return status;
    call.Note("returns " + status.ToString());
    call.Sleep(kPauseBeforeRepeat);
  }
}

Status ModuleWorkload::SetUp(WorkloadClient& client, Deadline deadline) {
  return Insist(&simulation::Workload::SetUp, "setup", client, deadline).Wrap("SetUp of " + name_);
}

void ModuleWorkload::Run(WorkloadClient& client, const Operation& operation) {
  Call call(*this, client, fmt::format("client{}", client.index), operation.ordinal, Random(operation.detail));
  const Status status = Invoke(&simulation::Workload::Run, call);
  has_worked_ |= status.ok() && call.has_used_cluster();
  if (status.ok()) return outcomes().Count(client, OperationOutcome::Acknowledged());
  call.Note("returns " + status.ToString());
  // The error may be the user's own, so it needs no cause in the cluster.
  const bool is_unknown = status.code() == StatusCode::kUnknownOutcome;
  outcomes().Count(client, is_unknown ? OperationOutcome::Unknown() : OperationOutcome::Failed());
}

Status ModuleWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  return Insist(&simulation::Workload::Check, "final", client, deadline).Wrap("Check of " + name_);
}

}  // namespace orrery::faults
