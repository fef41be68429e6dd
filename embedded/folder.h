#pragma once

#include "runtime/base/status.h"

namespace orrery {

class Disk;

}  // namespace orrery

namespace orrery::embedded {

/// Whether `disk` is that of an embedded database, or is empty. kWrongTarget: it belongs to a store of a cluster.
/// kInvalidArgument: something else is there. kNotFound: it is empty, and `may_create` is false. Blocking.
Status CheckFolder(Disk& disk, bool may_create);
/// The same, and makes it one if it is empty. Blocking.
Status ClaimFolder(Disk& disk, bool may_create, uint64_t incarnation);
/// Makes programs that know only earlier formats refuse it. Requires: it is claimed. Blocking.
Status RaiseFolderFormat(Disk& disk, uint32_t format);

}  // namespace orrery::embedded
