#include "workloads/feed/erasable_keys.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

/// "done" commits at 20, "failed" has no effect, and "open" has an unknown outcome.
struct SomeErasableKeys {
  SomeErasableKeys() {
    for (const char* key : {"done", "failed", "open"}) keys.Begin(0, key, "v", Timestamp(10));
    keys.Committed("done", Timestamp(20));
    keys.Failed("failed");
  }
  bool Accepts(uint64_t at, const std::vector<Bytes>& names, ErasableKeys::Past past = ErasableKeys::Past::kKept) {
    ErasableKeys::Rows rows;
    for (const Bytes& name : names) rows[name] = "v";
    return keys.Judge(rows, Timestamp(at), past, [this](const Bytes&) { return may_return; }).empty();
  }

  ErasableKeys keys;
  bool may_return = false;
};

TEST_CASE_FIXTURE(SomeErasableKeys, "Erasable keys: a copy has exactly the commits up to its time") {
  CHECK(Accepts(19, {}));
  CHECK(Accepts(20, {"done"}));
  CHECK_FALSE(Accepts(20, {}));
  CHECK_FALSE(Accepts(19, {"done"}));
  CHECK_FALSE(Accepts(20, {"done", "failed"}));
  CHECK_FALSE(Accepts(20, {"done", "stray"}));
}

TEST_CASE_FIXTURE(SomeErasableKeys, "Erasable keys: a write of unknown outcome stays once it was seen") {
  CHECK(Accepts(30, {"done", "open"}));
  CHECK(Accepts(29, {"done"}));
  CHECK_FALSE(Accepts(31, {"done"}));
}

TEST_CASE_FIXTURE(SomeErasableKeys,
                  "Erasable keys: a deletion may have removed a key once it began, and must after its end") {
  CHECK(keys.BeginErasing(Timestamp(30)) == std::vector<Bytes>{"done"});
  keys.Erased("done", Timestamp(40));
  CHECK_FALSE(Accepts(29, {}));
  CHECK(Accepts(29, {}, ErasableKeys::Past::kLost));
  CHECK(Accepts(30, {}));
  CHECK(Accepts(39, {"done"}));
  CHECK_FALSE(Accepts(40, {"done"}));
  may_return = true;
  CHECK(Accepts(40, {"done"}));
}

TEST_CASE_FIXTURE(SomeErasableKeys, "Erasable keys: a commit after a deletion may repeat an earlier one") {
  CHECK(keys.BeginErasing(Timestamp(30)) == std::vector<Bytes>{"done"});
  keys.Committed("open", Timestamp(35));
  CHECK(Accepts(29, {"done", "open"}));
  CHECK_FALSE(Accepts(19, {"done"}));
}

}  // namespace
}  // namespace orrery
