// Checks the effect in each row of api/methods.h against the method's real handler. The first attempt of a sample
// request has its effect, but its answer is lost. The repetition then meets the handler again, or one kind of refusal.

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <set>

#include "api/access/access_denied.h"
#include "tests/cluster/methods/method_samples.h"

namespace orrery {
namespace {

/// Long enough for an idle cluster to finish what a request has begun.
constexpr Duration kSettlingTime = milliseconds(300);

/// What the repetitions of a request meet, until its deadline.
struct Ending {
  const char* name;
  std::optional<Status> refusal;  ///< Without one, they reach the handler.
};

std::vector<Ending> Endings() {
  return {{"the handler", std::nullopt},
          {"revoked rights", AccessDenied("the rights were revoked")},
          {"an older release", Status(StatusCode::kVersionMismatch, "the method is unknown")},
          {"a full disk", Status(StatusCode::kNoSpace, "the disk is full")},
          {"a busy store", Status(StatusCode::kBusy, "there are too many requests")},
          {"a follower", Status(StatusCode::kNotLeader, "the store does not lead")}};
}

/// Adds the names of the parts in which the states differ.
void NoteDifferences(const ObservedState& before, const ObservedState& after, std::set<std::string>& parts) {
  std::vector<std::pair<std::string, std::string>> different;
  std::ranges::set_symmetric_difference(before, after, std::back_inserter(different));
  for (const auto& [part, value] : different) parts.insert(part);
}

/// What became of a call whose first answer was lost.
struct LostCall {
  Status first_answer;
  Status result;
  size_t requests = 0;
  std::set<std::string> moving;   ///< The parts of the state that changed before the call, without any request.
  std::set<std::string> changed;  ///< Those that differed at any time after the first attempt.
};

LostCall LoseFirstAnswer(const MethodSample& sample, MethodEffect effect, const Ending& ending) {
  MethodScene scene(sample.stage);
  const SampleRequest request = sample.make(scene);
  const auto settle = [&] {
    scene.cluster().world().RunFor(kSettlingTime);
    return scene.Observe();
  };
  const auto status_of = [&](const RpcReply& reply) {
    return reply.ok() ? FailureIn(request, reply.payload) : reply.status;
  };
  LostCall call;
  const ObservedState prepared = settle();
  const ObservedState before = settle();
  NoteDifferences(prepared, before, call.moving);

  scene.network().Arm(ending.refusal);
  scene.Begin(sample.method, request, effect);
  call.first_answer = status_of(scene.AwaitLoss());
  if (!call.first_answer.ok()) return call;
  NoteDifferences(before, scene.Observe(), call.changed);
  NoteDifferences(before, settle(), call.changed);
  scene.Disconnect();
  call.result = status_of(scene.Finish());
  NoteDifferences(before, scene.Observe(), call.changed);
  call.requests = scene.network().requests();
  return call;
}

/// Says how the sample's handler or its caller contradicts `effect`. It is empty if neither does.
std::string Contradiction(const MethodSample& sample, MethodEffect effect, const Ending& ending) {
  const LostCall call = LoseFirstAnswer(sample, effect, ending);
  const bool is_unknown = call.result.code() == StatusCode::kUnknownOutcome;
  const std::string changes = fmt::format("{}", fmt::join(call.changed, ", "));
  if (!call.first_answer.ok()) return "the sample is refused: " + call.first_answer.ToString();
  if (!call.moving.empty()) return fmt::format("the state changes by itself: {}", fmt::join(call.moving, ", "));
  if ((call.requests == 1) != (effect == MethodEffect::kAtMostOnce)) {
    return fmt::format("the request was sent {} times", call.requests);
  }
  if (effect == MethodEffect::kRead) {
    if (!changes.empty()) return "a read has changed the state: " + changes;
    if (is_unknown) return "a read has an unknown outcome";
  } else {
    if (changes.empty() != (sample.unobservable != nullptr)) return "the sample is wrong about its effect: " + changes;
    if (!call.result.ok() && !is_unknown) return "a definite failure follows a change: " + call.result.ToString();
  }
  // Nothing else has happened meanwhile, so the handler has no reason to refuse these.
  const bool succeeds = !ending.refusal && effect <= MethodEffect::kIdempotent;
  return succeeds && !call.result.ok() ? "the repetition fails: " + call.result.ToString() : "";
}

std::vector<MethodSample> SamplesOf(RpcMethod method) {
  std::vector<MethodSample> samples = MethodSamples();
  std::erase_if(samples, [method](const MethodSample& sample) { return sample.method != method; });
  return samples;
}

TEST_CASE("Lost answers: for every method, a definite failure means that nothing has changed") {
  for (const MethodInfo& row : kMethodTable) {
    SUBCASE(row.name) {
      const std::vector<MethodSample> samples = SamplesOf(RpcMethod(row.number));
      CHECK_MESSAGE(!samples.empty(), "the method needs a sample in method_samples.cc");
      for (size_t number = 0; number < samples.size(); ++number) {
        for (const Ending& ending : Endings()) {
          INFO("sample ", number, ", whose repetition meets ", std::string(ending.name));
          CHECK(Contradiction(samples[number], row.effect, ending) == "");
        }
      }
    }
  }
}

TEST_CASE("Lost answers: the check finds a wrong effect") {
  const auto with = [](RpcMethod method, MethodEffect effect) {
    const std::string contradiction = Contradiction(SamplesOf(method).at(0), effect, Endings().front());
    return contradiction.substr(0, contradiction.find(':'));
  };
  CHECK(with(PdAdminMethod::kCreateKeyspace, MethodEffect::kIdempotent) == "a definite failure follows a change");
  CHECK(with(StoreMethod::kKvCheckTxnStatus, MethodEffect::kRead) == "a read has changed the state");
  CHECK(with(StoreMethod::kKvGet, MethodEffect::kIdempotent) == "the sample is wrong about its effect");
}

}  // namespace
}  // namespace orrery
