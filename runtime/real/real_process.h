#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/node.h"
#include "runtime/real/real_options.h"
#include "runtime/runtime.h"

namespace orrery {

class RealNetwork;
struct NetworkCounters;

/// One node process in the real world: a Boost.Asio io_context run by one thread, the fibers on it, and the
/// answers of runtime/real to every contract of Runtime. One boot per object.
///
/// The loop: handlers of what the kernel reported, then one turn: Clock::Now() moves, timers fire, ready fibers
/// run until none is left, queued messages leave (one system call per peer); then it sleeps until the next I/O
/// or timer. Only main() and tests make one; node code sees the Runtime.
///
/// A process has one RealProcess. Tests may have several, each run by its own thread.
class RealProcess {
 public:
  /// Opens and locks the data directory, binds the listening address, starts the helper threads. Errors name the
  /// thing: kInvalidArgument (an option), kAlreadyExists (the data directory is in use: by which pid), kIoError
  /// (an address in use, a directory that cannot be made), and those of EncryptedDisk::Unlock.
  static Result<std::unique_ptr<RealProcess>> Create(const RealOptions& options);
  /// Requires: not running.
  ~RealProcess();
  RealProcess(const RealProcess&) = delete;
  RealProcess& operator=(const RealProcess&) = delete;

  /// A further network on the same loop, for a node that must also ask as a client. The result is runtime() with that
  /// network, an address book of its own and no log; the process owns it. Of `options`, only the cluster, the node, the
  /// addresses, `network` and `cluster_tls` count. kInvalidArgument names an option or a TLS file. Requires: a client's
  /// id and no listen address; called before Run, or from a fiber.
  Result<Runtime*> AddClient(const RealOptions& options);

  /// Runs a node on the calling thread until it calls Process::Exit; returns that reason (ok: a graceful stop).
  /// Then the node is fenced, its fibers are unwound and it is destroyed. Called once.
  Status Run(const NodeFactory& factory);
  /// The same for a tool: runs `body` on a fiber and returns its status. RequestStop and signals cancel it
  /// (kCancelled).
  Status RunFiber(std::function<Status(Runtime&)> body);

  /// Calls Node::RequestStop from the loop, soon. From any thread; a signal does the same.
  void RequestStop();
  /// Calls `function` on the loop's main stack, soon. From any thread. Dropped if the loop has ended.
  void Post(std::function<void()> function);
  /// Ends the boot as a crash would, from the loop, soon: nothing is told to the node. From any thread. For tests.
  void Kill();

  /// What the node sees. Use it only from the loop's thread.
  Runtime& runtime();
  /// Whether the data directory is encrypted.
  bool is_encrypted() const;
  /// The Network's address as bound, "host:port"; empty for a client.
  const std::string& listen_address() const;
  /// Read from the loop's thread, or after Run().
  const NetworkCounters& network_counters() const;
  /// Also after Run(). Why the latest connection attempt to `node` failed ("wrong cluster: ..."), empty if it did not:
  /// lets a tool explain an unreachable cluster. kVersionMismatch and kWrongTarget will not heal by waiting.
  Status LastConnectError(NodeId node) const;
  /// Who has answered `client` at the address of `node` since the last such question, even if that was another cluster
  /// or node than expected. If nobody has, why the latest attempt to connect failed. From the loop's thread. Requires:
  /// `client` is a result of AddClient.
  Result<std::pair<ClusterId, NodeId>> TakeAnswerer(const Runtime& client, NodeId node);
  /// Removes `node` from the address book of `client`, closes the connection to it, and frees what is known of it.
  /// From the loop's thread. Requires: `client` is a result of AddClient.
  void ForgetNode(const Runtime& client, NodeId node);
  /// Returns all numeric addresses of `address`, each as "host:port". kNotFound: the name does not exist. kUnavailable:
  /// the name server fails, or is silent until `deadline`. kInvalidArgument. From a fiber, which it suspends unless the
  /// host is numeric.
  Result<std::vector<std::string>> Resolve(const std::string& address, Deadline deadline);
  /// Also after Run(). Whether RequestStop was called, or a signal has done the same.
  bool stop_requested() const;
  /// What Run() returns or will return, from the moment when the node calls Process::Exit. From any thread.
  std::optional<Status> exit_reason() const;

 private:
  struct World;
  explicit RealProcess(std::unique_ptr<World> world);

  std::unique_ptr<World> world_;
};

}  // namespace orrery
