#pragma once

#include <memory>
#include <utility>

#include "api/access/authority.h"
#include "runtime/base/function_ref.h"

namespace orrery {

/// The rights with which a request or a stream was admitted. Each protocol keeps one for as long as it owes an answer,
/// and confirms it before data leaves (docs/internals/access-control.md). Nothing here suspends.
class Permit {
 public:
  /// Returns Ok if a request that was allowed under `before` may still be answered under `now`.
  using Check = FunctionRef<Status(const Rights& before, const Rights& now)>;

  /// `authority` must outlive the permit. `rights` is what it has just returned for `principal`.
  Permit(const Authority& authority, Principal principal, std::shared_ptr<const Rights> rights)
      : authority_(&authority), principal_(std::move(principal)), rights_(std::move(rights)) {}

  /// Calls `check` if the users and roles have changed since the last success. Returns its error, or that of
  /// Authority::RightsOf.
  Status Confirm(Check check) {
    ORRERY_ASSIGN_OR_RETURN(std::shared_ptr<const Rights> now, authority_->RightsOf(principal_));
    if (now != rights_) ORRERY_RETURN_IF_ERROR(check(*rights_, *now));
    rights_ = std::move(now);
    return Status::Ok();
  }

  /// A Check that needs no knowledge of the request. It fails with kUnavailable if any grant was lost. The client then
  /// repeats its request, which is admitted or refused as a new one.
  static Status CheckNoGrantLost(const Rights& before, const Rights& now) {
    if (now.HasGrantsOf(before)) return Status::Ok();
    return {StatusCode::kUnavailable, "user " + now.user() + " lost a grant while the request was in progress"};
  }

 private:
  const Authority* authority_;
  Principal principal_;
  std::shared_ptr<const Rights> rights_;
};

}  // namespace orrery
