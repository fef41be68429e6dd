/* For LD_PRELOAD: reports each change of a file or a directory to disk_images.py, just after it was made.
 *
 * A report is the name of the call and its paths, each ended by a zero byte. It goes to the socket whose descriptor is
 * in $DISK_STEPS_SOCKET, and no thread makes another change before the answer has come.
 */
#define _GNU_SOURCE /* NOLINT(bugprone-reserved-identifier) */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static pthread_mutex_t changing = PTHREAD_MUTEX_INITIALIZER;

static void report(const char* call, const char* path, const char* other) {
  const int channel = (int)strtol(getenv("DISK_STEPS_SOCKET"), NULL, 10); /* NOLINT(concurrency-mt-unsafe) */
  char text[3 * PATH_MAX];
  const int size = snprintf(text, sizeof text, "%s%c%s%c%s", call, 0, path, 0, other);
  if (send(channel, text, (size_t)size + 1, 0) < 0) abort();
  while (recv(channel, text, 1, 0) != 1) {
    if (errno != EINTR) abort();
  }
}

/* Leaves `path` empty for a pipe, a socket or the like. */
static void find_path(int fd, char path[PATH_MAX]) {
  struct stat file;
  char name[32];
  (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
  const int is_stored = fstat(fd, &file) == 0 && (S_ISREG(file.st_mode) || S_ISDIR(file.st_mode));
  const ssize_t size = is_stored ? readlink(name, path, PATH_MAX - 1) : 0;
  path[size > 0 ? size : 0] = 0;
}

#define STEP(call, path, other, ...)                              \
  __typeof__(call)* const real = dlsym(RTLD_NEXT, #call);         \
  if ((path)[0] == 0) return real(__VA_ARGS__);                   \
  pthread_mutex_lock(&changing);                                  \
  const __typeof__(real(__VA_ARGS__)) result = real(__VA_ARGS__); \
  const int error = errno;                                        \
  if (result >= 0) report(#call, path, other);                    \
  pthread_mutex_unlock(&changing);                                \
  errno = error;                                                  \
  return result

#define STEP_ON_DESCRIPTOR(call, fd, ...) \
  char path[PATH_MAX];                    \
  find_path(fd, path);                    \
  STEP(call, path, "", fd, ##__VA_ARGS__)

ssize_t write(int fd, const void* bytes, size_t size) {
  STEP_ON_DESCRIPTOR(write, fd, bytes, size);
}

ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  STEP_ON_DESCRIPTOR(pwrite, fd, bytes, size, offset);
}

int ftruncate(int fd, off_t size) {
  STEP_ON_DESCRIPTOR(ftruncate, fd, size);
}

int fsync(int fd) {
  STEP_ON_DESCRIPTOR(fsync, fd);
}

int fdatasync(int fd) {
  STEP_ON_DESCRIPTOR(fdatasync, fd);
}

int rename(const char* from, const char* to) {
  STEP(rename, from, to, from, to);
}

int link(const char* from, const char* to) {
  STEP(link, to, "", from, to);
}

int mkdir(const char* path, mode_t mode) {
  STEP(mkdir, path, "", path, mode);
}

int unlink(const char* path) {
  STEP(unlink, path, "", path);
}

int unlinkat(int directory, const char* path, int flags) {
  STEP(unlinkat, path, "", directory, path, flags);
}

int remove(const char* path) {
  STEP(remove, path, "", path);
}
