#pragma once

// For programs written against earlier releases. New code includes pd/state/config.h.
#include "pd/state/config.h"  // IWYU pragma: export
