#include "server/redis/lua/heap.h"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include "runtime/base/assert.h"

namespace orrery::lua {
namespace {

constexpr size_t kHeapAlignment = size_t{4} << 30;
/// A multiple of every page size.
constexpr size_t kPageBytes = size_t{64} << 10;
/// Lua nests 200 C calls, each with a buffer of 8 KiB, and cjson up to 8,000 small ones.
constexpr size_t kStackBytes = size_t{8} << 20;
/// The blocks, a guard, the stack.
constexpr size_t kMappedBytes = Heap::kAddressBytes + kPageBytes + kStackBytes;
/// Blocks above this size are whole pages, which return to the kernel when they are freed.
constexpr size_t kSmallBlockBytesMax = 4 * kPageBytes;
constexpr size_t kKeptHeapBytes = size_t{1} << 20;

size_t RoundUp(size_t number, size_t unit) {
  return (number + unit - 1) & ~(unit - 1);
}

/// Steps of 16 bytes up to 128, then four classes for each doubling.
size_t SizeClass(size_t bytes) {
  if (bytes <= 128) return (bytes - 1) / 16;
  const auto shift = static_cast<size_t>(std::bit_width(bytes - 1)) - 3;
  return 4 * (shift - 4) + ((bytes - 1) >> shift);
}

}  // namespace

Result<std::unique_ptr<Heap>> Heap::Create() {
  const Status refused(StatusCode::kBusy, "cannot reserve address space for a script");
  const size_t reserved = kHeapAlignment + kMappedBytes;
  void* memory = mmap(nullptr, reserved, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return refused;
  const auto address = reinterpret_cast<uintptr_t>(memory);
  const size_t before = RoundUp(address, kHeapAlignment) - address;
  char* base = static_cast<char*>(memory) + before;
  if (before > 0) munmap(memory, before);
  munmap(base + kMappedBytes, kHeapAlignment - before);
  std::unique_ptr<Heap> heap(new Heap(base));
  if (mprotect(base, kAddressBytes, PROT_READ | PROT_WRITE) != 0 ||
      mprotect(heap->stack().low, kStackBytes, PROT_READ | PROT_WRITE) != 0) {
    return refused;
  }
  madvise(base, kMappedBytes, MADV_NOHUGEPAGE);  // Refusal is harmless.
  return heap;
}

Heap::~Heap() {
  munmap(base_, kMappedBytes);
}

Stack Heap::stack() const {
  return {.low = base_ + kMappedBytes - kStackBytes, .top = base_ + kMappedBytes};
}

size_t Heap::BlockBytes(size_t bytes) {
  return RoundUp(bytes, bytes <= 128 ? 16 : std::bit_floor(bytes - 1) / 4);
}

size_t Heap::GrowthBy(size_t bytes) const {
  return bytes <= kSmallBlockBytesMax && state_.free[SizeClass(bytes)] != 0 ? 0 : BlockBytes(bytes);
}

void* Heap::Allocate(size_t bytes) {
  ORRERY_ASSERT(bytes > 0 && bytes <= kAddressBytes);
  const size_t size = BlockBytes(bytes);
  const bool large = size > kSmallBlockBytesMax;
  uint32_t& free = state_.free[SizeClass(bytes)];
  size_t offset = free;
  if (offset == 0 || large) state_.used_bytes += size;
  if (offset != 0) {
    std::memcpy(&free, base_ + offset, sizeof(free));
  } else {
    offset = large ? RoundUp(state_.end, kPageBytes) : state_.end;
    if (offset + size > kAddressBytes) return nullptr;
    state_.end = offset + size;
  }
  state_.largest_bytes = std::max(state_.largest_bytes, size);
  return base_ + offset;
}

void Heap::Free(void* block, size_t bytes) {
  if (bytes > kSmallBlockBytesMax) {
    madvise(block, BlockBytes(bytes), MADV_DONTNEED);
    state_.used_bytes -= BlockBytes(bytes);
  }
  uint32_t& free = state_.free[SizeClass(bytes)];
  std::memcpy(block, &free, sizeof(free));
  free = static_cast<uint32_t>(static_cast<char*>(block) - base_);
}

Heap::Image Heap::Copy() const {
  return {.state = state_, .blocks = Bytes(base_, state_.end)};
}

void Heap::Load(const Image& image) {
  state_ = image.state;
  std::memcpy(base_, image.blocks.data(), image.blocks.size());
}

void Heap::TakeSnapshot() {
  ORRERY_ASSERT(state_.end < kKeptHeapBytes);
  state_.largest_bytes = 0;
  snapshot_ = Copy();
}

void Heap::Restore() {
  if (state_.end > kKeptHeapBytes) {
    madvise(base_ + kKeptHeapBytes, RoundUp(state_.end, kPageBytes) - kKeptHeapBytes, MADV_DONTNEED);
    madvise(stack().low, kStackBytes - kPageBytes, MADV_DONTNEED);
  }
  Load(snapshot_);
}

}  // namespace orrery::lua
