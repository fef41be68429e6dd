#pragma once

#include <poll.h>

#include <cstdint>
#include <map>
#include <vector>

#include "faults/serve/traffic.h"
#include "runtime/real/file_descriptor.h"  // lint: allow(include) these sockets are outside every node

namespace orrery::faults {

/// The real sockets on 127.0.0.1 that the program connects to. Nothing blocks. Never call it from node code.
class Loopback {
 public:
  /// Listens on `count` ports from `first_port` on, or on any free ones if that is 0. kAlreadyExists or kIoError name
  /// the port.
  static Result<Loopback> Listen(size_t count, uint16_t first_port);

  const std::vector<uint16_t>& ports() const { return ports_; }
  /// Queues output for its socket. Output for a connection that is gone is dropped.
  void Deliver(const ClusterOutput& output);
  /// Writes what is queued, accepts and reads, and appends what the program did to `input`.
  void Poll(std::vector<ProgramInput>& input);
  /// Closes all sockets.
  void Close();

 private:
  struct Connection {
    FileDescriptor socket;
    Bytes output = {};
    uint64_t credit = 0;           ///< Output that was written and not reported yet.
    uint64_t input_in_flight = 0;  ///< Read, and not yet taken by the simulated network.
    bool input_ended = false;
    bool output_ends = false;  ///< After `output`.
    bool output_ended = false;
  };

  void Accept(size_t endpoint, std::vector<ProgramInput>& input);
  /// Both return false if the program has reset the connection.
  static bool Write(uint64_t id, Connection& connection, std::vector<ProgramInput>& input);
  bool Read(uint64_t id, Connection& connection, std::vector<ProgramInput>& input);

  std::vector<FileDescriptor> listeners_;
  std::vector<uint16_t> ports_;
  std::map<uint64_t, Connection> connections_;
  uint64_t accepted_ = 0;
  bool warned_of_accept_ = false;
  std::vector<pollfd> polled_;
  Bytes buffer_ = Bytes(size_t{64} << 10, '\0');
};

}  // namespace orrery::faults
