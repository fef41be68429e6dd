#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace orrery {

/// A key space of its own within one engine: own memory, own files, one common log and atomic batches across.
/// The numbers are stored and are RocksDB's family ids, given in the order of creation: only append. The last
/// three hold replicated rows; their names and what stands in them are TiKV's.
enum class ColumnFamily : uint8_t {
  kMeta = 0,   ///< What the store knows of itself and of its regions.
  kRaft = 1,   ///< Raft logs and hard states.
  kData = 2,   ///< Raw values, and the long values of transactions.
  kLock = 3,   ///< Locks of transactions.
  kWrite = 4,  ///< What transactions committed, by key and time.
};
constexpr int kColumnFamilyCount = 5;
/// The families whose rows belong to regions.
inline constexpr std::array kReplicatedFamilies = {ColumnFamily::kData, ColumnFamily::kLock, ColumnFamily::kWrite};

constexpr bool IsReplicated(ColumnFamily family) {
  return family >= ColumnFamily::kData;
}

/// As RocksDB knows them. The first must be "default": RocksDB insists on having it.
constexpr std::array<std::string_view, kColumnFamilyCount> kColumnFamilyNames = {"default", "raft", "data", "lock",
                                                                                 "write"};

constexpr std::string_view ColumnFamilyName(ColumnFamily family) {
  return kColumnFamilyNames[static_cast<size_t>(family)];
}

}  // namespace orrery
