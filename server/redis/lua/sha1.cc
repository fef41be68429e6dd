#include "server/redis/lua/sha1.h"

#include <sha1.h>

#include "runtime/fiber/long_work.h"

namespace orrery::lua {

Bytes Sha1Hex(ByteView data) {
  constexpr size_t kPieceBytes = size_t{64} << 10;
  SHA1_CTX context;
  SHA1Init(&context);
  for (size_t at = 0; at < data.size(); at += kPieceBytes) {
    const ByteView piece = data.substr(at, kPieceBytes);
    SHA1Update(&context, reinterpret_cast<const uint8_t*>(piece.data()), piece.size());
    YieldAfterWork(WorkOfBytes(piece.size()));
  }
  char digits[SHA1_DIGEST_STRING_LENGTH];
  return SHA1End(&context, digits);
}

}  // namespace orrery::lua
