cmake_minimum_required(VERSION 4.4)
project(tickets_simulation LANGUAGES CXX)

find_package(Orrery 0.4 REQUIRED)

add_library(tickets MODULE workload.cc)
target_link_libraries(tickets Orrery::simulation)

# The same without the planted bug.
add_library(tickets_fixed MODULE workload.cc)
target_link_libraries(tickets_fixed Orrery::simulation)
target_compile_definitions(tickets_fixed PRIVATE TICKETS_FIXED)
