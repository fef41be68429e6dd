/* For LD_PRELOAD: kills the process just before a chosen step.
 *
 *   KILL_AT_WRITE=TEXT    a write of bytes that contain TEXT
 *   KILL_AT_LINK=TEXT     a hard link whose name contains TEXT
 *   KILL_AT_RENAME=TEXT   a rename to a name that contains TEXT
 *   KILL_AT_STEP=N        the Nth positioned write, sync or rename, counted from the first write of a store's IDENT.
 *                         RocksDB's log does not count, for it is synced at any time.
 */
#define _GNU_SOURCE /* NOLINT(bugprone-reserved-identifier) */
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void kill_if_found(const char* variable, const void* bytes, size_t size) {
  const char* text = getenv(variable); /* NOLINT(concurrency-mt-unsafe): nobody changes the environment. */
  if (text != NULL && memmem(bytes, size, text, strlen(text)) != NULL) raise(SIGKILL);
}

static void count_step(const char* path) {
  static atomic_long steps;
  const char* last = getenv("KILL_AT_STEP"); /* NOLINT(concurrency-mt-unsafe): as above. */
  if (last == NULL || strstr(path, ".log") != NULL || (steps == 0 && strstr(path, "/IDENT.") == NULL)) return;
  if (++steps >= strtol(last, NULL, 10)) raise(SIGKILL);
}

static void count_step_on(int fd) {
  char name[32];
  char path[4096] = {0};
  (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
  if (readlink(name, path, sizeof path - 1) > 0) count_step(path);
}

ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  count_step_on(fd);
  return syscall(SYS_pwrite64, fd, bytes, size, offset);
}

int fsync(int fd) {
  count_step_on(fd);
  return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
  count_step_on(fd);
  return (int)syscall(SYS_fdatasync, fd);
}

ssize_t write(int fd, const void* bytes, size_t size) {
  kill_if_found("KILL_AT_WRITE", bytes, size);
  return syscall(SYS_write, fd, bytes, size);
}

int link(const char* from, const char* to) {
  kill_if_found("KILL_AT_LINK", to, strlen(to));
  return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int rename(const char* from, const char* to) {
  kill_if_found("KILL_AT_RENAME", to, strlen(to));
  count_step(to);
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
