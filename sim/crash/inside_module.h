#pragma once

#include <cstdint>
#include <string_view>

namespace orrery {
class Fiber;
}

namespace orrery::sim {

/// The boundary around a user's module (docs/simulate/modules.md). It marks the stretch in which the module's code
/// runs, so that a crash or a wait there is reported as the module's. It belongs to the fiber that makes it, or to the
/// main stack, and may live across suspensions. The innermost one counts. Nothing here suspends.
class InsideModule {
 public:
  enum class Code : uint8_t {
    kStep,    ///< The module's, while other steps wait for their turn.
    kAlone,   ///< The module's, with nothing beside it. It may compute for long.
    kClient,  ///< Orrery's client, which the module has called.
  };

  /// `name` says in reports whose code it is, and outlives this.
  InsideModule(std::string_view name, Code code);
  ~InsideModule();
  InsideModule(const InsideModule&) = delete;
  InsideModule& operator=(const InsideModule&) = delete;

  /// Null unless a module's own code runs now. Safe in a signal handler.
  static const InsideModule* Current();

  std::string_view name() const { return name_; }
  bool is_step() const { return code_ == Code::kStep; }

 private:
  const std::string_view name_;
  const Code code_;
  const Fiber* const fiber_;
  InsideModule* older_;
};

}  // namespace orrery::sim
