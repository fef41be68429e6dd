#pragma once

#include <memory>

namespace rocksdb {
class FileSystem;
}  // namespace rocksdb

namespace orrery {

class NoWaitReads;

/// RocksDB's default file system, but its random reads obey SetNoWaitReadsOfThread.
std::shared_ptr<rocksdb::FileSystem> NewNoWaitFileSystem();

/// Until it is called again with null, this thread reads such files only from the page cache and within the budget of
/// `reads`, and opens none. A file system without RWF_NOWAIT refuses every such read. Does not suspend.
void SetNoWaitReadsOfThread(NoWaitReads* reads);

}  // namespace orrery
