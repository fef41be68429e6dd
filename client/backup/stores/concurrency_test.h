#pragma once

#include <doctest/doctest.h>

#include <thread>
#include <vector>

#include "client/backup/stores/conformance_test.h"

namespace orrery::backup::conformance {

/// Threads replace one object and read it back: each read is the whole content of some writer.
inline void CheckConcurrentUse(ObjectStore& store) {
  constexpr int kThreads = 4;
  const auto content_of = [](char letter) { return Bytes(1000 * static_cast<size_t>(letter), letter); };
  std::vector<std::jthread> threads;
  for (char letter = 'a'; letter < 'a' + kThreads; ++letter) {
    threads.emplace_back([&, letter] {
      for (int round = 0; round < 10; ++round) {
        CHECK(store.Put("threads/shared", content_of(letter)).ToString() == "OK");
        CHECK(store.Put("threads/" + std::string(1, letter) + std::to_string(round), "x").ToString() == "OK");
        const Bytes found = Read(store, "threads/shared");
        CHECK_MESSAGE((found == content_of(found[0])), found.substr(0, 300));
      }
    });
  }
  threads.clear();
  CHECK(Listed(store, "threads").size() == kThreads * 10 + 1);
}

}  // namespace orrery::backup::conformance
