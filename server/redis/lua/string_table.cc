// Lua 5.1 hashes at most 32 bytes of a string, so strings that differ elsewhere share one chain of its string table,
// and of every table that has them as keys. The linker sends all of the library's calls of luaS_newlstr here (--wrap),
// where long strings get a hash of all their bytes. Lua installs no header for its objects; their layout has been
// frozen since 5.1.5, and is checked.

#include "runtime/base/assert.h"
#include "runtime/base/random.h"
#include "server/redis/lua/libraries.h"

namespace orrery::lua {
namespace {

/// From this size on, Lua skips bytes.
constexpr size_t kSampledStringBytes = 32;
/// The collector has two whites, which change places in each cycle.
constexpr uint8_t kWhiteBits = 3;

/// Its bytes follow it.
struct StringHead {
  StringHead* next;
  uint8_t type;
  uint8_t marks;
  uint8_t reserved_word;
  uint32_t hash;
  size_t size;

  ByteView bytes() const { return {reinterpret_cast<const char*>(this + 1), size}; }
};

/// The beginning of what all threads share.
struct SharedHead {
  StringHead** chains;
  uint32_t strings;
  int32_t chain_count;  ///< A power of two.
  lua_Alloc allocate;
  void* allocator_data;
  uint8_t white;

  StringHead*& ChainOf(uint32_t hash) const { return chains[hash & static_cast<uint32_t>(chain_count - 1)]; }
};

/// The beginning of a lua_State.
struct ThreadHead {
  void* next;
  uint8_t type;
  uint8_t marks;
  uint8_t status;
  void* top;
  void* base;
  SharedHead* shared;
};

StringHead* FindString(const SharedHead& shared, ByteView bytes, uint32_t hash) {
  for (StringHead* string = shared.ChainOf(hash); string != nullptr; string = string->next) {
    if (string->hash != hash || string->bytes() != bytes) continue;
    const bool is_garbage = (string->marks & kWhiteBits & ~shared.white) != 0;
    if (is_garbage) string->marks ^= kWhiteBits;
    return string;
  }
  return nullptr;
}

void Rehash(const SharedHead& shared, StringHead& string, uint32_t hash) {
  StringHead** link = &shared.ChainOf(string.hash);
  while (*link != &string) link = &(*link)->next;
  *link = string.next;
  string.hash = hash;
  string.next = shared.ChainOf(hash);
  shared.ChainOf(hash) = &string;
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp, readability-identifier-naming): the linker's.
extern "C" void* __real_luaS_newlstr(lua_State* state, const char* data, size_t size);

extern "C" void* __wrap_luaS_newlstr(lua_State* state, const char* data, size_t size) {
  if (size < kSampledStringBytes) return __real_luaS_newlstr(state, data, size);
  const SharedHead& shared = *reinterpret_cast<const ThreadHead*>(state)->shared;
  ORRERY_ASSERT(shared.allocate == lua_getallocf(state, nullptr));
  const auto hash = static_cast<uint32_t>(Hash64({data, size}));
  if (StringHead* known = FindString(shared, {data, size}, hash)) return known;
  auto* made = static_cast<StringHead*>(__real_luaS_newlstr(state, data, size));
  ORRERY_ASSERT(made->type == LUA_TSTRING && made->size == size);
  Rehash(shared, *made, hash);
  return made;
}
// NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp, readability-identifier-naming)

}  // namespace orrery::lua
