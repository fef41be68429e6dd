#include "server/redis/data/slots.h"

#include "runtime/fiber/long_work.h"

namespace orrery {

/// CRC-16/XMODEM of the key, or of its hash tag.
uint32_t RedisSlotOf(ByteView key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != ByteView::npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  uint32_t crc = 0;
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % 16 == 0) YieldAfterWork();
    crc ^= uint32_t{static_cast<uint8_t>(key[i])} << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
  }
  return crc % kRedisSlots;
}

}  // namespace orrery
