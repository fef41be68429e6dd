#pragma once

#include <rocksdb/table_properties.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/base/bytes.h"
#include "storage/column_family.h"
#include "storage/engine.h"
#include "storage/key_range.h"

/// What each table records about its rows, so that small questions need not read them. The records are properties,
/// which stay in memory while the table is open, and which releases that do not know them ignore:
///
///   orrery.newest      timestamp:u64, only in ColumnFamily::kWrite
///   orrery.samples     { shared:varint suffix:length-prefixed puts:varint deletions:varint bytes:varint }
///   orrery.blob_bytes  { key:length-prefixed bytes:varint }, only in tables that refer to blob files
///
/// A sample's key is the first `shared` bytes of the previous one, and the suffix. All numbers are running totals up to
/// and including that key. Release 0.4.0 writes and reads only the last property. Nothing suspends, and any thread may
/// call. Internal.
namespace orrery {

/// Returns the collector that writes these properties into the tables of `family`.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewTableSummaries(ColumnFamily family);

/// Returns the newest timestamp among the versions that a table puts or deletes; UINT64_MAX if it has not recorded it.
uint64_t NewestIn(const rocksdb::UserCollectedProperties& properties);

bool HasSamples(const rocksdb::UserCollectedProperties& properties);
/// Appends the table's samples that end in `range`. It stops at a malformed one.
void AddSamples(const rocksdb::UserCollectedProperties& properties, const KeyRange& range,
                std::vector<RowSample>& samples);

/// Estimates the bytes in blob files that belong to the table's keys in [begin, end), which RocksDB 7.8 leaves out of
/// the size of a range. An empty `end` means no upper bound. Returns 0 if the property is missing or malformed.
uint64_t BlobBytesIn(const rocksdb::UserCollectedProperties& properties, ByteView begin, ByteView end);

}  // namespace orrery
