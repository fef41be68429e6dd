#pragma once

#include "api/kv_api.h"
#include "api/proto/errorpb.pb.h"

namespace orrery {

/// Why a store refused a request, in the client's own words.
struct RegionRefusal {
  /// Never ok. kBusy: ask the same store again; kNotFound: nobody remembers the write's name any more.
  Status status;
  /// Who leads, or which regions there are now; leaders without an address are known to the address book.
  ErrorDetail detail;
};

RegionRefusal RefusalOf(const errorpb::Error& error);

/// Of a request that changes nothing: it has no effect that could be unknown.
inline Status ReadStatus(const Status& status) {
  if (status.code() != StatusCode::kUnknownOutcome) return status;
  return Status(StatusCode::kTimeout, std::string(status.message()));
}

}  // namespace orrery
