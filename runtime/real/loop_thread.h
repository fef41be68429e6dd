#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/node.h"

namespace orrery {

class RealProcess;

/// Runs a node on a thread of its own, and lets other threads make blocking calls into it. Calls that arrive together
/// cost the loop one wake-up.
class LoopThread {
 public:
  /// Ends a call. The first use counts. From any thread.
  template <class Outcome>
  using Reply = std::function<void(const Outcome&)>;

  /// Starts the thread, which calls `factory`. `name` stands before the reason in failure().
  LoopThread(std::shared_ptr<RealProcess> process, std::string name, NodeFactory factory);
  /// Calls Stop. Requires: no Call is under way.
  ~LoopThread();
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;

  /// Runs `start` on the loop's main stack, where it must not suspend, and blocks until its Reply is used. `Outcome` is
  /// Status or a Result. Nullopt if every copy of the Reply was dropped unused, as when the node ends in the middle of
  /// the call; failure() if the loop ended before `start` ran. From any thread but the loop's.
  template <class Outcome>
  std::optional<Outcome> Call(std::function<void(Reply<Outcome>)> start) {
    const auto answer = std::make_shared<Answer<Outcome>>();
    Enqueue([answer, start = std::move(start)](const Status& ended) {
      if (!ended.ok()) return answer->Set(Outcome(ended));
      start([owed = std::make_shared<Owed<Outcome>>(answer)](const Outcome& outcome) { owed->answer->Set(outcome); });
    });
    return answer->Wait();
  }

  /// Asks the node to stop, and blocks until it has ended. Returns failure(). From the owner's thread.
  Status Stop();
  /// Ok until the node exits. Then the reason that it gave, or kClosed after a graceful stop. A call that the exit has
  /// failed finds the reason here, even while the loop is still winding down. From any thread.
  Status failure() const;

 private:
  template <class Outcome>
  class Answer {
   public:
    void Set(std::optional<Outcome> outcome) {
      const std::lock_guard lock(mutex_);
      if (std::exchange(is_set_, true)) return;
      outcome_ = std::move(outcome);
      changed_.notify_one();
    }
    std::optional<Outcome> Wait() {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return is_set_; });
      return std::move(outcome_);
    }

   private:
    std::mutex mutex_;
    std::condition_variable changed_;
    bool is_set_ = false;
    std::optional<Outcome> outcome_;
  };

  /// Shared by the copies of a Reply.
  template <class Outcome>
  struct Owed {
    explicit Owed(std::shared_ptr<Answer<Outcome>> to) : answer(std::move(to)) {}
    ~Owed() { answer->Set(std::nullopt); }
    Owed(const Owed&) = delete;
    Owed& operator=(const Owed&) = delete;
    std::shared_ptr<Answer<Outcome>> answer;
  };

  /// Called once: with ok on the loop, or else with failure().
  using Pending = std::function<void(const Status& ended)>;

  void Enqueue(Pending call);
  void RunPending();

  const std::shared_ptr<RealProcess> process_;
  const std::string name_;
  std::mutex mutex_;
  std::vector<Pending> pending_;
  Status failure_;  ///< failure(), once the loop has ended.
  std::thread thread_;
};

}  // namespace orrery
