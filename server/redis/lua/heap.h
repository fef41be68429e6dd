#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "runtime/base/bytes.h"
#include "runtime/fiber/stack_pool.h"

namespace orrery::lua {

/// All memory of one interpreter: its objects and its C stack. Copying the heap back resets the interpreter, wherever
/// it was stopped. The heap begins at a multiple of 4 GiB, because Lua orders the keys of a table by the lower half of
/// their addresses: that order is then the same in every process. Nothing here suspends.
class Heap {
  static constexpr size_t kClasses = 112;
  struct State {
    size_t end = 16;  ///< Of the blocks. Offset 0 ends a list.
    size_t used_bytes = 0;
    size_t largest_bytes = 0;
    std::array<uint32_t, kClasses> free = {};  ///< By size class: the offset of a list of blocks.
  };

 public:
  /// kBusy: the kernel refuses the address space.
  static Result<std::unique_ptr<Heap>> Create();
  ~Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;

  /// The size of the block that holds `bytes`.
  static size_t BlockBytes(size_t bytes);
  /// By how much used_bytes() grows if `bytes` are allocated.
  size_t GrowthBy(size_t bytes) const;
  /// Null: no address space is left. Requires: 0 < bytes <= kAddressBytes.
  void* Allocate(size_t bytes);
  /// `bytes`: as allocated.
  void Free(void* block, size_t bytes);

  /// What may be resident. Small blocks that are free count too.
  size_t used_bytes() const { return state_.used_bytes; }
  /// Of the blocks allocated since the snapshot.
  size_t largest_bytes() const { return state_.largest_bytes; }
  Stack stack() const;

  /// A copy of the blocks, valid only for the heap that made it.
  struct Image {
    State state;
    Bytes blocks;
  };
  Image Copy() const;
  /// Requires: `image` is the snapshot, or else the heap is at its snapshot and `image` is a later state.
  void Load(const Image& image);

  void TakeSnapshot();
  /// Returns to the snapshot, and gives memory back to the kernel if much was used. Requires: the stack is not in use.
  void Restore();

  static constexpr size_t kAddressBytes = size_t{2} << 30;

 private:
  explicit Heap(char* base) : base_(base) {}

  char* const base_;
  State state_;
  Image snapshot_;
};

}  // namespace orrery::lua
