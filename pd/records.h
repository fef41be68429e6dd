#pragma once

// For programs written against earlier releases. New code includes pd/state/records.h.
#include "pd/state/records.h"  // IWYU pragma: export
