#pragma once

// For programs written against earlier releases. New code includes pd/state/command.h.
#include "pd/state/command.h"  // IWYU pragma: export
