#include "server/tikv/tikv_keys.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("TiKV's keys: an error names no region that holds only keys of another kind") {
  // The client would see that region without borders, as if it held all keys.
  const Bytes border = RowKey(KeyMode::kTransactional, Keyspace(), "");
  errorpb::Error error;
  metapb::Region& raw = *error.mutable_epoch_not_match()->add_current_regions();
  raw.set_id(1);
  raw.set_start_key(RowKey(KeyMode::kRaw, Keyspace(), "k"));
  raw.set_end_key(border);
  metapb::Region& transactional = *error.mutable_epoch_not_match()->add_current_regions();
  transactional.set_id(2);
  transactional.set_start_key(border);
  TikvKeys(TikvApi::kRaw).Translate(error);
  REQUIRE(error.epoch_not_match().current_regions_size() == 1);
  CHECK(error.epoch_not_match().current_regions(0).id() == 1);
  CHECK(error.epoch_not_match().current_regions(0).start_key() == "k");
}

}  // namespace
}  // namespace orrery
