#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "api/protocol/resp/resp_reader.h"
#include "api/protocol/resp/resp_writer.h"
#include "runtime/fiber/side_stack.h"
#include "server/redis/lua/heap.h"

struct lua_State;
struct lua_Debug;

namespace orrery::lua {

/// The memory that any script may use. For more it needs its host's permission, which few scripts have at a time.
inline constexpr size_t kSmallMemoryBytes = size_t{4} << 20;
inline constexpr size_t kUnchargedMemoryBytes = size_t{256} << 10;
inline constexpr size_t kMemoryBytesMax = size_t{256} << 20;

/// The environment through which a script runs commands and uses resources. It is called on the fiber's own stack and
/// may suspend. An error ends the script at once, and no pcall catches it.
class Host {
 public:
  virtual ~Host() = default;

  /// The script has run so many more instructions, which took at most `work` units (long_work.h).
  virtual Status Spend(uint64_t instructions, size_t work) = 0;
  /// Called before the script and its reply outgrow kUnchargedMemoryBytes, or the `bytes` of the last call.
  virtual Status AdmitLargeMemory(size_t bytes) = 0;
  /// Runs a command and writes its answer, which may be an error. Requires: `words` is not empty.
  virtual Status Call(const RespCommand& words, RespWriter& answer) = 0;
  /// Writes 1 if the user may run the command, 0 if not, or an error.
  virtual Status CheckAccess(const RespCommand& words, RespWriter& answer) = 0;
  /// `level`: from 0 (debug) to 3 (warning).
  virtual void Log(int level, ByteView text) = 0;
  virtual uint32_t DrawSeed() = 0;
};

/// A function that a library has registered.
struct Function {
  Bytes name = {};
  std::optional<Bytes> description = {};
  uint32_t flags = 0;  ///< A bit for each of kScriptFlags.
};
inline constexpr ByteView kScriptFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                            "allow-cross-slot-keys"};
inline constexpr uint32_t kNoWrites = 1;

/// Whether a library or a function may be called so.
bool IsValidName(ByteView name);
inline constexpr const char* kNameRule =
    "names can only contain letters, numbers, or underscores(_) and must be at least one character long and at most "
    "1024";

/// One Lua 5.1 state with Redis' libraries. All runs of a script begin from the same bytes, so no state leaks from one
/// to the next, and the same answers of the host give the same run.
class Interpreter {
 public:
  /// kBusy: there is no memory for it. Does not suspend.
  static Result<std::unique_ptr<Interpreter>> Create();

  /// The bytecode of `source`. Errors: the host's, and Redis errors for syntax and limits. Suspends.
  Result<Bytes> Compile(ByteView source, bool is_library, Host& host);
  /// Runs the code of a library, which may call no command. Errors as of Compile, and those that it raises. Suspends.
  Result<std::vector<Function>> ListFunctions(ByteView bytecode, Host& host);

  struct Script {
    ByteView bytecode;        ///< From Compile.
    ByteView name;            ///< For error messages.
    bool is_library = false;  ///< Its code runs, and then the function that it has registered as `name`.
    std::span<const Bytes> keys;
    std::span<const Bytes> arguments;
  };
  /// Writes one reply, which is an error if the script raises one. Errors: the host's, and Redis errors for limits;
  /// the reply is incomplete then. Suspends.
  Status Run(const Script& script, Host& host, RespWriter& reply);

  // For the libraries. They run on the side stack, where any of these may never return, just as Lua's own functions:
  // no object with a destructor may be alive there.

  static Interpreter& Of(lua_State* state);
  Host& host() { return *host_; }
  /// Runs `call` on the fiber's stack. Its error ends the script.
  void Outside(FunctionRef<Status()> call);
  /// Counts the work of a C function, in instructions.
  void Spend(uint64_t instructions) {
    unpaid_ += instructions;
    if (unpaid_ >= kInstructionsPerCheck && !uninterrupted_) Pay(0);
  }
  /// Ends the script unless it may use so much more memory.
  void Reserve(size_t bytes);
  /// The same for memory outside the heap, which kMemoryBytesMax does not count.
  void ReserveBeside(size_t bytes);
  /// As lua_pcall, for foreign code that holds memory outside the heap and so must not be abandoned. The caller has
  /// bounded its work and reserved its memory.
  int CallUninterrupted(lua_State* state, int arguments, int results);
  /// As luaL_loadbuffer, but it refuses bytecode and counts its work.
  int LoadText(lua_State* state, ByteView text, const char* name);
  /// Limits a new coroutine like the script itself.
  static void LimitThread(lua_State* thread);

  /// The state that the Lua libraries keep outside the interpreter's heap. Each run has its own.
  struct Scratch {
    RespCommand words;
    RespWriter answer;  ///< Its protocol is the script's (redis.setresp).
    Bytes text;
    uint64_t random = 0;         ///< Of math.random; 0 until it is seeded.
    bool is_in_library = false;  ///< Its code runs, and not one of its functions.
    ByteView wanted;  ///< The function that goes into the registry as kWantedFunction. Empty: all are listed.
    std::vector<Function> registered;
  };
  Scratch& scratch() { return scratch_; }

 private:
  static constexpr int kInstructionsPerCheck = 1000;

  explicit Interpreter(std::unique_ptr<Heap> heap) : heap_(std::move(heap)), stack_(heap_->stack()) {}

  /// Runs `body` as a protected C function, and resets the interpreter afterwards. `after`, unless it is null, gets the
  /// heap as a successful `body` has left it.
  Status Enter(Host& host, FunctionRef<void(lua_State*)> body, Heap::Image* after = nullptr);
  /// Puts the heap into the state in which the function of `bytecode` is in the registry. Suspends.
  Status Preload(ByteView bytecode, Host& host);
  void Pay(size_t work_at_least);
  /// How many instructions may run unchecked.
  int CheckPeriod() const;
  static void* Reallocate(void* self, void* block, size_t old_bytes, size_t bytes);
  static void OnInstructions(lua_State* state, lua_Debug* where);

  std::unique_ptr<Heap> heap_;
  SideStack stack_;
  lua_State* state_ = nullptr;
  struct Preloaded {
    Bytes bytecode;
    Heap::Image heap;
  };
  std::vector<Preloaded> preloaded_;

  // Of the present run.
  Host* host_ = nullptr;
  Status stopped_;
  uint64_t unpaid_ = 0;  ///< Instructions that the host does not know of yet.
  size_t allowed_bytes_ = kSmallMemoryBytes;
  bool uninterrupted_ = true;
  Scratch scratch_;
};

}  // namespace orrery::lua
