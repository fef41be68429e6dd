#include "api/protocol/grpc/gzip.h"

#include <isa-l/igzip_lib.h>

#include <algorithm>
#include <memory>
#include <string>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// The library's default Huffman code compresses better than the fixed one, but takes 110 bytes to describe.
constexpr size_t kFixedCodeBytesMax = 1024;

uint8_t* InputOf(ByteView bytes) {
  return reinterpret_cast<uint8_t*>(const_cast<char*>(bytes.data()));  // The library does not write there.
}

Status TooLargeUnpacked(size_t bytes_max) {
  return Status(StatusCode::kTooLarge,
                "the decompressed message is too large: the limit is " + std::to_string(bytes_max) + " bytes");
}

}  // namespace

Bytes Gzip(ByteView bytes) {
  const auto stream = std::make_unique<isal_zstream>();
  isal_deflate_init(stream.get());
  stream->gzip_flag = IGZIP_GZIP;
  stream->end_of_stream = 1;
  stream->level = 0;  // The output of level 1 depends on the address of `stream`, so runs would not repeat.
  if (bytes.size() <= kFixedCodeBytesMax) {
    const int outcome = isal_deflate_set_hufftables(stream.get(), nullptr, IGZIP_HUFFTABLE_STATIC);
    ORRERY_ASSERT(outcome == COMP_OK);
  }
  stream->next_in = InputOf(bytes);
  stream->avail_in = static_cast<uint32_t>(bytes.size());
  Bytes packed;
  size_t size = 0;
  while (stream->internal_state.state != ZSTATE_END) {
    packed.resize(std::max(packed.size() * 2, bytes.size() / 4 + 100));
    stream->next_out = reinterpret_cast<uint8_t*>(packed.data()) + size;
    stream->avail_out = static_cast<uint32_t>(packed.size() - size);
    ORRERY_ASSERT(isal_deflate(stream.get()) == COMP_OK);
    size = packed.size() - stream->avail_out;
  }
  packed.resize(size);
  return packed;
}

Result<Bytes> Gunzip(ByteView packed, size_t bytes_max) {
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->crc_flag = ISAL_GZIP;
  state->next_in = InputOf(packed);
  state->avail_in = static_cast<uint32_t>(packed.size());
  Bytes bytes;
  size_t size = 0;
  while (state->block_state != ISAL_BLOCK_FINISH) {
    if (size > bytes_max) return TooLargeUnpacked(bytes_max);
    // A byte more than is allowed shows that there is more.
    if (size == bytes.size()) bytes.resize(std::min(bytes_max + 1, std::max(size * 2, packed.size() * 4 + 100)));
    state->next_out = reinterpret_cast<uint8_t*>(bytes.data()) + size;
    state->avail_out = static_cast<uint32_t>(bytes.size() - size);
    const uint32_t unread = state->avail_in;
    const int outcome = isal_inflate(state.get());
    const size_t reached = bytes.size() - state->avail_out;
    const bool stuck = reached == size && state->avail_in == unread && state->block_state != ISAL_BLOCK_FINISH;
    if (outcome != ISAL_DECOMP_OK || stuck)
      return Status(StatusCode::kCorruption, "the gzip message is truncated or corrupt");
    size = reached;
  }
  if (size > bytes_max) return TooLargeUnpacked(bytes_max);
  bytes.resize(size);
  return bytes;
}

}  // namespace orrery
