// Replaces RocksDB's CRC-32C, which distributions build without the processor's instruction. Only the program has
// this file: a library must not change RocksDB for the application that links it.

#include <cstddef>
#include <cstdint>

#include "runtime/base/bytes.h"

namespace rocksdb::crc32c {

[[gnu::visibility("default")]] uint32_t Extend(uint32_t crc, const char* data, size_t size);

uint32_t Extend(uint32_t crc, const char* data, size_t size) {
  return orrery::Crc32c(orrery::ByteView(data, size), crc);
}

}  // namespace rocksdb::crc32c
