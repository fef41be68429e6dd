#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/status.h>

#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // The members of rocksdb::Cache.
#endif

/// Hides the differences between RocksDB's versions. Each function is a template so that it can test whether an option
/// exists, and selects the behaviour that all versions share. Nothing here suspends. Internal.
namespace orrery {

/// For rocksdb::DBOptions: Open and SetOptions succeed even if the OPTIONS file cannot be written.
template <class Options>
void TolerateOptionsFileErrors(Options& options) {
  if constexpr (requires { options.fail_if_options_file_error; }) options.fail_if_options_file_error = false;
}

/// For rocksdb::LRUCacheOptions: the shard of a block, and so what is evicted, does not depend on the host name.
template <class Options>
void FixHashSeed(Options& options) {
  if constexpr (requires { options.hash_seed; }) options.hash_seed = 0;
}

/// For rocksdb::ReadOptions: an iterator does not search the cache for the blocks that it is about to read ahead.
template <class Options>
void DisableAutomaticReadaheadSize(Options& options) {
  if constexpr (requires { options.auto_readahead_size; }) options.auto_readahead_size = false;
}

}  // namespace orrery
