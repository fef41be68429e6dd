#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/cluster_tls_mode.h"
#include "runtime/encryption/master_keys.h"
#include "runtime/log.h"
#include "runtime/real/faulty_env.h"

namespace orrery {

/// Limits and patience of RealNetwork.
struct NetworkOptions {
  /// Messages waiting for one peer; beyond it the connection ends (OnDisconnect tells). One message always fits.
  size_t queue_bytes_max = size_t{64} << 20;
  /// Connections held at once; further ones are closed on arrival.
  size_t connections_max = 20'000;
  Duration connect_timeout = seconds(2);
  /// From the start of a connection to the other side's complete Hello.
  Duration hello_timeout = seconds(5);
  /// Pause after a failed attempt; doubles up to the maximum, with jitter.
  Duration backoff_min = milliseconds(20);
  Duration backoff_max = seconds(1);
  /// A peer that acknowledges nothing for this long is gone (TCP_USER_TIMEOUT and keep-alive).
  Duration silence_max = seconds(10);
  /// Of frames that are arriving from clients, beyond 16 KiB per connection. Further large frames are not read until
  /// there is room; other nodes never wait. One frame always fits.
  size_t arriving_bytes_max = size_t{256} << 20;
  /// While others wait for that room, a client whose frame stalls for about this long is disconnected.
  Duration arrival_patience = seconds(2);
  /// Of two processes that run as one node, refuse the earlier one while the later one is connected, and for
  /// `successor_patience` afterwards. Otherwise the one at the known address is preferred.
  bool prefer_successor = false;
  /// Longer than `backoff_max`, so that a successor whose connection broke can call again.
  Duration successor_patience = seconds(3);
};

/// Who speaks TLS, 1.2 or later, and with which PEM files. The files are read again when they change.
struct TlsOptions {
  std::string certificate;  ///< And those that lead to one that others trust. Empty: nobody speaks TLS.
  std::string key;
  std::string ca;  ///< The other side must have a certificate that it signed. Empty: it may be anybody.
  /// Listeners at these addresses do, "host:port" as given to Listen; empty: all. Streams from Connect always do.
  std::set<std::string> addresses;
  /// Listeners at these addresses also admit callers that present no certificate; those have no Stream::Identity.
  std::set<std::string> optional_at = {};
};

/// Mutual TLS 1.3 for the Network, with PEM files that are read again when they change. See docs/operate/security.md.
struct ClusterTlsOptions {
  ClusterTlsMode mode = ClusterTlsMode::kOff;  ///< Any other mode needs all three files.
  std::string ca;                              ///< The other side must have a certificate that one of these signed.
  std::string certificate;                     ///< A store's names that store; a client's names a user or any store.
  std::string key;
};

struct LogOptions {
  LogLevel level = LogLevel::kInfo;
  /// Empty: standard error. Else a file, kept in `files_max` pieces of at most `file_bytes_max`.
  std::string path;
  size_t file_bytes_max = size_t{64} << 20;
  size_t files_max = 4;
  /// In front of every line's message, to tell processes apart on one terminal; may be empty.
  std::string name;
  /// One JSON object a line, with the keys time, level, process, component and message.
  bool json = false;
  /// Not empty: the lines of kSlowComponent go to this file instead, which is kept like the other.
  std::string slow_path = {};
};

/// The labels of the metric orrery_build_info.
struct BuildLabels {
  std::string version;  ///< Empty: the metric is left out.
  std::string commit;
};

/// One node process in the real world. Every field is checked by RealProcess::Create.
struct RealOptions {
  ClusterId cluster;
  NodeId node;
  uint32_t shard = 0;
  /// "host:port" where other nodes reach the Network; port 0 chooses one. Empty: connects, never listens (a client).
  std::string listen_address;
  /// Root of the node's Disk, created if missing, locked against other processes. Empty: no disk (a client);
  /// then every disk operation fails with kIoError.
  std::string data_directory;
  std::map<NodeId, std::string> addresses;
  LogOptions log;
  NetworkOptions network;
  TlsOptions tls;
  /// SIGTERM and SIGINT ask the node to stop; one more, over a second later, ends the process with 130 or 143.
  bool handle_signals = false;
  /// The clock leaves out the time for which the process is suspended, so that no timeout blames others for it. Only
  /// for clients: a store's leases must expire meanwhile.
  bool skips_suspensions = false;
  /// Key of Runtime::random; taken from the operating system when absent.
  std::optional<uint64_t> random_key;
  /// Whoever listens for streams at a key listens at its value instead: for addresses that others reach through NAT.
  std::map<std::string, std::string, std::less<>> listen_instead;
  ClusterTlsOptions cluster_tls = {};
  /// Other processes of the same user may listen for streams at these addresses too, and share their connections.
  std::set<std::string, std::less<>> shared_addresses = {};
  encryption::Options encryption = {};  ///< Of the data directory.
  /// Of the files of RocksDB, for tests; may be null.
  FileFaults file_faults = nullptr;
  BuildLabels build = {};
};

}  // namespace orrery
