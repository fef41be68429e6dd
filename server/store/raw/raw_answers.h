#pragma once

#include <string>

#include "raft/region/store/store.h"
#include "server/store/raw/raw_service.h"
#include "server/store/region_error.h"
#include "server/store/traffic/traffic.h"
#include "server/store/version_gate.h"

/// What the files of RawService have in common.
namespace orrery {

template <class Request>
Result<RawKeys> RawService::KeysOf(const Request& request) const {
  const std::optional<RawFamily> family = RawFamilyNamed(request.cf());
  if (!family) {
    return Status(StatusCode::kInvalidArgument, "there is no column family \"" + Printable(request.cf()) +
                                                    "\" for raw data, only \"default\", \"lock\" and \"write\"");
  }
  if (*family != RawFamily::kDefault && !Has(parts_.gate.prepared_version(), Feature::kRawFamilies)) {
    ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kRawFamilies, "the column family \"" + request.cf() + "\""));
  }
  return RawKeys(request.context(), *family);
}

/// Before a request has come to name a row, only the request itself or its destination can be wrong.
template <class Response>
Response RawService::Refusal(const Origin& origin, const Status& status, ByteView row_key) const {
  Response response;
  if (row_key.empty() ? status.code() == StatusCode::kNotMember : IsRegionError(status.code())) {
    errorpb::Error& error = *response.mutable_region_error();
    error = RegionErrorOf(parts_.store, origin.region, status, row_key);
    parts_.traffic.Explain(row_key, error);
    origin.keys.Translate(error);
  } else if constexpr (requires { response.set_error(status.ToString()); }) {
    response.set_error(std::string(status.message()));
  } else if constexpr (requires { response.add_kvs(); }) {
    response.add_kvs()->mutable_error()->set_abort(std::string(status.message()));
  } else {
    response.add_pairs()->mutable_error()->set_abort(std::string(status.message()));
  }
  return response;
}

}  // namespace orrery
