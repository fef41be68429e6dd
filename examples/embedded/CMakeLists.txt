cmake_minimum_required(VERSION 4.4)
project(ledger LANGUAGES CXX)

find_package(Orrery 0.1 REQUIRED)
add_executable(ledger ledger.cc)
target_link_libraries(ledger Orrery::orrery)
