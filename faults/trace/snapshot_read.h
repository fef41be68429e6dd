#pragma once

#include <optional>
#include <string_view>

#include "faults/trace/region_tracer.h"
#include "faults/trace/version_audit.h"

namespace google::protobuf {
class Message;
}

namespace orrery::faults {

/// Returns what a get, batch get or scan of transactional data claims about its snapshot. It is nullopt for other
/// requests, for refused ones, and for those that read the newest data or ignore locks.
std::optional<VersionAudit::Read> SnapshotReadOf(std::string_view method, const google::protobuf::Message& request,
                                                 const google::protobuf::Message& response,
                                                 const RegionTracer& regions);

/// What the answers to a change feed's request claim, without their images. Empty for other requests.
std::vector<VersionAudit::Changes> ChangesOf(const google::protobuf::Message& request,
                                             const google::protobuf::Message& response);

/// Whether SnapshotReadOf or ChangesOf can make anything of an answer to `request`.
bool IsSnapshotRead(const google::protobuf::Message& request);

/// The row keys [begin, end) that a request deletes outside of any transaction; nothing for other requests.
std::optional<std::pair<Bytes, Bytes>> DeletedRangeOf(const google::protobuf::Message& request);

}  // namespace orrery::faults
