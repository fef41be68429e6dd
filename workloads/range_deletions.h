#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "workloads/recorder.h"

namespace orrery {

/// Records what a range deletion may do to the register writes that overlap it. A client that retries the deletion
/// passes a key more than once, so a value that is written during the call may go or stay. Once the call has succeeded,
/// it deletes nothing more.
///
/// The caller records one deletion of every key. This adds the further passes: deletions within the call, or, if its
/// outcome is unknown, the loss of each overlapping value at any later time.
class RangeDeletions {
 public:
  explicit RangeDeletions(Recorder& recorder) : recorder_(recorder) {}

  /// A value is being written to a key, as long as this lives.
  class Writing {
   public:
    Writing(RangeDeletions& all, check::Value key, check::Value value);
    ~Writing();
    Writing(const Writing&) = delete;
    Writing& operator=(const Writing&) = delete;

   private:
    RangeDeletions& all_;
    check::Value key_;
    check::Value value_;
  };

  /// These keys are being deleted, as long as this lives. Without a call to End, the outcome is unknown.
  class Deleting {
   public:
    Deleting(RangeDeletions& all, const std::vector<check::Value>& keys);
    ~Deleting() { End(check::Outcome::kUnknown); }
    Deleting(const Deleting&) = delete;
    Deleting& operator=(const Deleting&) = delete;

    void End(check::Outcome outcome);

   private:
    RangeDeletions& all_;
    uint64_t number_;
    std::vector<check::Value> keys_;
  };

 private:
  /// Open operations of one deletion at one key. Those that turn out not to apply end as failed.
  struct Passes {
    std::vector<check::OpIndex> repeats;
    std::vector<check::OpIndex> losses;  ///< One for each overlapping write.
  };
  struct Key {
    std::vector<check::Value> written;
    std::map<uint64_t, Passes> deletions;  ///< By their numbers.
  };

  Recorder& recorder_;
  std::map<uint32_t, Key> keys_;  ///< By the code of the key's name.
  uint64_t deletions_ = 0;
};

}  // namespace orrery
