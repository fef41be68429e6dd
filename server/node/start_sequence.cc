#include "server/node/start_sequence.h"

#include <utility>

#include "server/store_config.h"
#include "storage/damage_record.h"

namespace orrery {

StartSequence::Step StartSequence::TakeStep() {
  return std::exchange(next_step_, next_step_ == Step::kPause ? first_step_ : Step::kEnd);
}

void StartSequence::BeforeStore(StoreConfig& config, HasFile has_file) {
  has_file_ = std::move(has_file);
  refusal_ = Status::Ok();
  rebuilds_ = config.RebuildsIfDamaged();
  had_given_up_ = has_file_(kOpenQuarantine);
  // A store that is known to be damaged and does not open ends for good: its supervisor decides when to try again.
  is_damage_news_ = !has_file_(kDamageFile);
  config.on_directory_open = [this, earlier = config.on_directory_open] {
    is_damage_news_ = true;
    return earlier ? earlier() : Status::Ok();
  };
}

void StartSequence::AfterStore(const Status& exit, bool is_stop_requested) {
  if (is_stop_requested) return;
  const bool is_refusal = exit.code() == StatusCode::kConflict || exit.code() == StatusCode::kAlreadyExists;
  if (is_refusal && first_step_ == Step::kFindPlace) {
    refusal_ = exit;
    next_step_ = Step::kFindPlace;
  }
  is_damage_news_ |= !had_given_up_ && has_file_(kOpenQuarantine);
  if (exit.code() == StatusCode::kCorruption && rebuilds_ && is_damage_news_ && has_file_(kDamageFile)) {
    next_step_ = Step::kPause;
  }
}

}  // namespace orrery
