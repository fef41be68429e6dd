#pragma once

// For programs written against earlier releases. New code includes api/pd/moment.h.
#include "api/pd/moment.h"  // IWYU pragma: export
