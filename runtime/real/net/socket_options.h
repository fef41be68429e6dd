#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace orrery {

/// Sets a socket option and ignores errors, because a refused option costs speed or a later timeout, never correctness.
inline void SetSocketOption(int fd, int level, int name, int value) {
  static_cast<void>(::setsockopt(fd, level, name, &value, sizeof(value)));
}

/// Probes an idle connection every `interval_seconds`; the kernel resets it after `probes` unanswered probes.
inline void EnableKeepAlive(int fd, int interval_seconds, int probes) {
  SetSocketOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetSocketOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, interval_seconds);
  SetSocketOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, interval_seconds);
  SetSocketOption(fd, IPPROTO_TCP, TCP_KEEPCNT, probes);
}

}  // namespace orrery
