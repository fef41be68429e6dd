#pragma once

#include <memory>

namespace rocksdb {
class MemTableRepFactory;
}

namespace orrery {

/// Returns a factory of memtables that are indexed by an EntryTree instead of a skip list. Requires: the bytewise
/// comparator, one writer at a time, no prefix extractor and no updates in place. Any thread may read during a write.
std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemTableFactory();

}  // namespace orrery
