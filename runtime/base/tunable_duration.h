#pragma once

#include "runtime/base/thread_hook.h"
#include "runtime/base/time.h"

namespace orrery {

/// A timeout, pause, period or lifetime on which no guarantee depends. Production always gets the usual value. Tests
/// shorten it, so that brief faults outlast it and periodic work meets more of what happens:
///
///   constexpr TunableDuration kMergeTimeout("timeout.server.merge", milliseconds(1500), milliseconds(5));
///   const Deadline deadline = Deadline::After(clock.Now(), kMergeTimeout.Get());
///
/// The value can differ from call to call, so keep a result that is needed twice. Nothing suspends.
class TunableDuration {
 public:
  /// `site` is a string literal that starts with "timeout."; the build collects it as a buggify site and as a probe.
  /// `shortest` is positive. For a configured value, construct a temporary with that value as `usual`.
  constexpr TunableDuration(const char* site, Duration usual, Duration shortest)
      : site_(site), usual_(usual), shortest_(shortest) {}

  /// The usual value, or a smaller one that is at least the shortest.
  Duration Get() const;

 private:
  const char* site_;
  Duration usual_;
  Duration shortest_;
};

/// Overrides the TunableDuration values of this thread, for as long as it exists. Instances nest like scopes. Nothing
/// suspends.
class DurationOverride : public ThreadHook<DurationOverride> {
 public:
  /// The duration at `site` now, from `shortest` to `usual`. It is asked only if `shortest` is the smaller one.
  virtual Duration DurationAt(const char* site, Duration usual, Duration shortest) = 0;
};

}  // namespace orrery
