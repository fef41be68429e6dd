#pragma once

#include <string_view>

/// The files of this folder, as server/web/CMakeLists.txt embeds them.
namespace orrery {

extern const std::string_view kClusterPageHtml;
extern const std::string_view kClusterPageCss;
extern const std::string_view kClusterPageScript;
extern const std::string_view kClusterChartsScript;
extern const std::string_view kClusterRenderScript;
extern const std::string_view kRegionMapScript;

}  // namespace orrery
