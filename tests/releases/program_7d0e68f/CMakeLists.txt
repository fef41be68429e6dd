# A user's project, written against the installed package of release 0.4.0. It must build unchanged with every later one.
cmake_minimum_required(VERSION 3.20)
project(program LANGUAGES CXX)

find_package(Orrery 0.4 REQUIRED)
add_compile_options(-Wall -Wextra -Wno-missing-field-initializers -Werror)
add_executable(program program.cc)
target_link_libraries(program Orrery::client)
add_library(module MODULE module.cc)
target_link_libraries(module Orrery::simulation)
