# The page that shows a run. assemble.py joins its parts; page.cc adds a run's data.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(page_parts
  page.html ${CMAKE_SOURCE_DIR}/server/web/style.css viewer.css
  dom.js run.js spans.js filter.js layout.js painter.js chart.js event_list.js details.js viewer.js)
add_custom_command(OUTPUT assembled.html
  COMMAND ${Python3_EXECUTABLE} assemble.py ${CMAKE_CURRENT_BINARY_DIR}/assembled.html ${page_parts}
  DEPENDS assemble.py ${page_parts} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
orrery_library(orrery_view_page SOURCES page.cc LIBRARIES nlohmann_json::nlohmann_json)
orrery_embed_text(orrery_view_page kViewerPage ${CMAKE_CURRENT_BINARY_DIR}/assembled.html)

orrery_library(orrery_view SOURCES view_command.cc LIBRARIES orrery_explain orrery_view_page COMMAND)

if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  orrery_program(orrery_view_fixture SOURCES fixture_main.cc LIBRARIES orrery_view_page TEST)
  orrery_browser_test(orrery_viewer_test viewer_test.py $<TARGET_FILE:orrery_view_fixture> $<TARGET_FILE:orrery-sim>)
endif()
