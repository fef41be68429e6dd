/* For LD_PRELOAD: kills the process just before a chosen step.
 *
 *   KILL_AT_WRITE=TEXT    a write of bytes that contain TEXT
 *   KILL_AT_LINK=TEXT     a hard link whose name contains TEXT
 *   KILL_AT_RENAME=TEXT   a rename to a name that contains TEXT
 */
#define _GNU_SOURCE /* NOLINT(bugprone-reserved-identifier) */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void kill_if_found(const char* variable, const void* bytes, size_t size) {
  const char* text = getenv(variable); /* NOLINT(concurrency-mt-unsafe): nobody changes the environment. */
  if (text != NULL && memmem(bytes, size, text, strlen(text)) != NULL) raise(SIGKILL);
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
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
