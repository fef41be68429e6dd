#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>

#include "runtime/base/status.h"
#include "runtime/base/thread_hook.h"

namespace orrery {

/// A place where tests make an internal call fail with one of the errors that its contract allows. In production it
/// never fails:
///
///   constexpr ErrorSite kReadErrors("error.region.read", {StatusCode::kBusy, StatusCode::kNotLeader});
///   ORRERY_RETURN_IF_ERROR(kReadErrors.Draw());
///
/// Ask a site before the call has any effect. Only a site for kUnknownOutcome may be asked after it. Leave out errors
/// that state a lasting fact, such as kEpochNotMatch, because callers may rely on that fact. Nothing suspends.
class ErrorSite {
 public:
  /// `site` is a string literal that starts with "error."; the build collects it as a buggify site and as a probe.
  /// Requires: one to four codes, none of them kOk.
  constexpr ErrorSite(const char* site, std::initializer_list<StatusCode> codes) : site_(site) {
    for (const StatusCode code : codes) codes_.at(count_++) = code;
  }

  /// Ok, or one of the errors. `kind` tells apart the calls that pass here, such as the methods of a service, so that
  /// frequent ones do not take all failures.
  Status Draw(uint64_t kind = 0) const;

 private:
  const char* site_;
  std::array<StatusCode, 4> codes_{};
  size_t count_ = 0;
};

/// Decides which ErrorSite calls of this thread fail, for as long as it exists. Instances nest like scopes. Nothing
/// suspends.
class ErrorInjector : public ThreadHook<ErrorInjector> {
 public:
  /// One of `codes` if this call fails.
  virtual std::optional<StatusCode> ErrorAt(const char* site, uint64_t kind, std::span<const StatusCode> codes) = 0;
};

}  // namespace orrery
