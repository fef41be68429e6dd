#pragma once

#include <boost/crc.hpp>
#include <cstdint>

#include "runtime/base/bytes.h"

namespace orrery {

/// TiKV's checksum of a set of pairs: the CRC-64/XZ of each key and value, combined by exclusive or. It does not depend
/// on their order, or on how they are divided into regions. Does not suspend.
class PairChecksum {
 public:
  void Add(ByteView key, ByteView value) {
    boost::crc_optimal<64, 0x42F0E1EBA9EA3693, UINT64_MAX, UINT64_MAX, true, true> crc;
    crc.process_bytes(key.data(), key.size());
    crc.process_bytes(value.data(), value.size());
    checksum_ ^= crc.checksum();
    ++pairs_;
    bytes_ += key.size() + value.size();
  }

  template <class Response>
  void WriteTo(Response& response) const {
    response.set_checksum(checksum_);
    response.set_total_kvs(pairs_);
    response.set_total_bytes(bytes_);
  }

 private:
  uint64_t checksum_ = 0;
  uint64_t pairs_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace orrery
