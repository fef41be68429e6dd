cmake_minimum_required(VERSION 4.4)
project(tickets LANGUAGES CXX)

find_package(Orrery 0.2 REQUIRED)
find_package(Threads REQUIRED)
add_executable(tickets tickets.cc)
target_link_libraries(tickets Orrery::client Threads::Threads)
