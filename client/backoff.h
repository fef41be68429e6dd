#pragma once

// Programs that were written against earlier releases include Backoff by this path.
#include "runtime/base/backoff.h"
