#pragma once

#include <functional>

#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

struct StoreConfig;

/// Decides what one run of `orrery store` does next: find its cluster, run the store, restart it, or end. The program
/// carries out each step on a new runtime, and reports how it went. Nothing here suspends.
class StartSequence {
 public:
  enum class Step : uint8_t {
    kFindPlace,  ///< Call joining::FindPlace with refusal(), and then OnPlaceFound.
    kRunStore,   ///< Call BeforeStore, run CreateNode until it exits, and call AfterStore.
    kPause,      ///< The store has exited over damage that a new start may repair. Wait for kRestartPause.
    kEnd,        ///< End with the status of the last step.
  };
  static constexpr Duration kRestartPause = seconds(1);
  /// Returns whether the data directory has a file or a folder of this name.
  using HasFile = std::function<bool(const char* name)>;

  /// `joins` is true if the store has `--join` instead of an id in a cluster file.
  explicit StartSequence(bool joins)
      : first_step_(joins ? Step::kFindPlace : Step::kRunStore), next_step_(first_step_) {}
  StartSequence(const StartSequence&) = delete;
  StartSequence& operator=(const StartSequence&) = delete;

  /// Returns the step that is due. A step that fails before it is reported is followed by kEnd.
  Step TakeStep();

  /// The error with which the cluster may have refused the store's directory or address. Ok if there was none.
  const Status& refusal() const { return refusal_; }
  void OnPlaceFound() { next_step_ = Step::kRunStore; }

  /// Adds a callback to `config`, so this object must outlive the store.
  void BeforeStore(StoreConfig& config, HasFile has_file);
  /// `exit` is the store's reason to exit. Requires: BeforeStore was called in this step.
  void AfterStore(const Status& exit, bool is_stop_requested);

 private:
  const Step first_step_;
  Step next_step_;
  Status refusal_;
  HasFile has_file_;
  bool rebuilds_ = false;
  bool had_given_up_ = false;    ///< A quarantine was open before the store started.
  bool is_damage_news_ = false;  ///< If there is damage now, another start may get further than this one.
};

}  // namespace orrery
