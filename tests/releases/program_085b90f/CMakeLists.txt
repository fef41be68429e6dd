# A user's project, written against the installed package of release 0.3.0. It must build unchanged with every later one.
cmake_minimum_required(VERSION 3.20)
project(program LANGUAGES CXX)

find_package(Orrery 0.3 REQUIRED)
add_executable(program program.cc)
target_compile_options(program PRIVATE -Wall -Wextra -Wno-missing-field-initializers -Werror)
target_link_libraries(program Orrery::orrery Orrery::client)
