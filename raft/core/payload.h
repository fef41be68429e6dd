#pragma once

#include "runtime/base/payload.h"

namespace orrery::raft {

using orrery::Payload;

}  // namespace orrery::raft
