#pragma once

#include <string_view>

namespace orrery {

/// The text of server/web/style.css.
extern const std::string_view kWebStyle;

}  // namespace orrery
