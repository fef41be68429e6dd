// Preloaded into a store by ci/soak and by tests. Files whose names begin with $ORRERY_FAULTS say what is wrong:
//   .hang    exists: every sync blocks
//   .slow    milliseconds that every sync takes longer
//   .link    a port: what is sent there vanishes, and the connection is reset afterwards
//   .size    the size of the file system in bytes, of which the files in $ORRERY_FAULTS_DATA use their share
//   .clock   seconds that the calendar is ahead
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <ftw.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static _Thread_local long long used;
static int (*real_clock_gettime)(clockid_t, struct timespec*);

static int ReadFault(const char* kind, long long* number) {
  char path[4096];
  snprintf(path, sizeof path, "%s.%s", getenv("ORRERY_FAULTS"), kind);
  FILE* file = fopen(path, "re");
  if (file == NULL) return 0;
  const int found = fscanf(file, "%lld", number) == 1;
  fclose(file);
  return found;
}

static int Sync(long call, int fd) {
  for (long long any = 0; ReadFault("hang", &any);) usleep(50000);
  long long milliseconds = 0;
  if (ReadFault("slow", &milliseconds)) usleep((useconds_t)milliseconds * 1000);
  return (int)syscall(call, fd);
}
int fsync(int fd) { return Sync(SYS_fsync, fd); }
int fdatasync(int fd) { return Sync(SYS_fdatasync, fd); }

static int PeerPort(int fd) {
  struct sockaddr_in peer;
  socklen_t size = sizeof peer;
  return getpeername(fd, (struct sockaddr*)&peer, &size) == 0 && peer.sin_family == AF_INET ? ntohs(peer.sin_port) : -1;
}

ssize_t sendmsg(int fd, const struct msghdr* message, int flags) {
  enum { kDescriptors = 4096 };
  static _Thread_local long long cut_port, read_at;
  static _Thread_local int lost_to[kDescriptors];
  if (read_at != time(NULL)) {
    read_at = time(NULL);
    if (!ReadFault("link", &cut_port)) cut_port = 0;
  }
  if (fd >= 0 && fd < kDescriptors && (cut_port != 0 || lost_to[fd] != 0)) {
    const int port = PeerPort(fd);
    const int has_lost = lost_to[fd] == port;
    lost_to[fd] = port == cut_port ? port : 0;
    if (port == cut_port) {
      ssize_t bytes = 0;
      for (size_t i = 0; i < message->msg_iovlen; ++i) bytes += (ssize_t)message->msg_iov[i].iov_len;
      return bytes;
    }
    if (has_lost) {
      errno = ECONNRESET;
      return -1;
    }
  }
  return syscall(SYS_sendmsg, fd, message, flags);
}

static int CountFile(const char* path, const struct stat* file, int kind) {
  (void)path;
  if (kind == FTW_F) used += file->st_size;
  return 0;
}

int statvfs(const char* path, struct statvfs* out) {
  const int result = ((int (*)(const char*, struct statvfs*))dlsym(RTLD_NEXT, "statvfs"))(path, out);
  long long size = 0;
  if (result != 0 || !ReadFault("size", &size)) return result;
  used = 0;
  ftw(getenv("ORRERY_FAULTS_DATA"), CountFile, 8);
  out->f_bavail = size > used ? (unsigned long long)(size - used) / out->f_frsize : 0;
  return 0;
}

int clock_gettime(clockid_t clock, struct timespec* out) {
  static _Thread_local long long ahead, read_at;
  if (real_clock_gettime == NULL) real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  const int result = real_clock_gettime(clock, out);
  if (result != 0 || clock != CLOCK_REALTIME) return result;
  if (read_at != out->tv_sec) {
    read_at = out->tv_sec;
    if (!ReadFault("clock", &ahead)) ahead = 0;
  }
  out->tv_sec += ahead;
  return 0;
}
