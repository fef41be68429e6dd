#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "faults/serve/traffic.h"
#include "runtime/fiber/task_group.h"
#include "runtime/node.h"

namespace orrery::faults {

/// Represents the user's program in the simulated world. It opens one simulated stream for each real connection, so
/// that partitions and crashes reach the program. Node code; it never crashes.
class Gateway final : public Node {
 public:
  /// `addresses` are the simulated ones of the endpoints. Output is appended to `output`, which outlives the node.
  Gateway(Runtime& runtime, std::vector<std::string> addresses, std::vector<ClusterOutput>& output);
  ~Gateway() override;

  /// Call it inside a turn of this node. Input for a connection that is gone is dropped. Does not suspend.
  void Inject(const ProgramInput& input);
  void RequestStop() override;

 private:
  struct Link;

  void Open(uint64_t id, const std::string& address);
  /// The two fibers of a connection. The first connects and starts the second.
  void ForwardInput(const std::shared_ptr<Link>& link, const std::string& address);
  void ForwardOutput(Link& link);
  /// Reports a reset, unless the link is gone already.
  void Fail(Link& link, std::string_view connect_error = "");
  void Drop(Link& link);

  Runtime& runtime_;
  const std::vector<std::string> addresses_;
  std::vector<ClusterOutput>& output_;
  std::map<uint64_t, std::shared_ptr<Link>> links_;
  TaskGroup tasks_;
};

}  // namespace orrery::faults
