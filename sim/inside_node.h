#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sim {

/// The condition of the assertion that fails when node code calls the operating system. Its detail names the function.
inline constexpr std::string_view kStaysOffTheSystem = "node code stays off the operating system";

/// Ends the run, because node code or a module has called `function` of the operating system.
[[noreturn]] void ReportForbiddenCall(const char* function);

/// What a report says about the node whose code runs. Implemented by the World.
class NodeContext {
 public:
  virtual ~NodeContext() = default;
  /// Several lines: node, boot, virtual time, scenario, seed, the line that repeats the run.
  virtual std::string DescribeForCrash() const = 0;
  /// Writes out traces and event files before the end of the process.
  virtual void FlushForCrash() = 0;
};

/// Marks the stretch in which node code runs: fibers, callbacks, offloaded jobs, destructors. Within it the
/// interposer forbids the operating system, and a crash is the node's fault. Nests.
/// State is per process: the simulator has one thread, and signal handlers must find it.
class InsideNode {
 public:
  explicit InsideNode(NodeContext* context);
  ~InsideNode();
  InsideNode(const InsideNode&) = delete;
  InsideNode& operator=(const InsideNode&) = delete;

  /// The context of the node code that runs now; nullptr outside.
  static NodeContext* Current();
  /// How many of these stretches have begun.
  static uint64_t turns();

 private:
  NodeContext* outer_;
};

/// A stretch of harness code within node code (the trace, a report): the operating system is allowed.
class OutsideNode {
 public:
  OutsideNode();
  ~OutsideNode();
  OutsideNode(const OutsideNode&) = delete;
  OutsideNode& operator=(const OutsideNode&) = delete;

 private:
  int outer_;
};

}  // namespace orrery::sim

/// Non-zero while node code runs and the operating system is out of bounds. Read by sim/interpose.
extern "C" int orrery_sim_inside_node;
