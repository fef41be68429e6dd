#pragma once

// For programs written against earlier releases. New code includes api/pd/pd_reports.h.
#include "api/pd/pd_reports.h"  // IWYU pragma: export
