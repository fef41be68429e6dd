// The replacements listed in hooks.h. Linked into simulator executables only.

#include "sim/rocks/hooks.h"

#include <dlfcn.h>
#include <pthread.h>
#include <rocksdb/status.h>

#include <cerrno>
#include <cstdio>
#include <string>

#include "sim/inside_node.h"
#include "sim/rocks/hook_state.h"
#include "sim/rocks/private_symbols.h"
#include "sim/rocks/sim_env.h"

using orrery::sim::hook_state;
using orrery::sim::SimEnv;

namespace {

/// The definition that ours replaces: a sanitizer's, or else libc's. Clang links sanitizers into the program, where
/// RTLD_NEXT does not look. Condition variables have two versions on x86-64; the plain lookup may find the old one.
template <class Function>
Function Original(const char* name) {
  char interceptor[64];
  std::snprintf(interceptor, sizeof(interceptor), "__interceptor_%s", name);
  void* found = dlsym(RTLD_DEFAULT, interceptor);
  if (found == nullptr) found = dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
  if (found == nullptr) found = dlsym(RTLD_NEXT, name);
  ORRERY_ASSERT_THAT(found != nullptr, name);
  return reinterpret_cast<Function>(found);
}

uint64_t MicrosOf(const timespec& time) {
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000 + static_cast<uint64_t>(time.tv_nsec) / 1000;
}

int WaitUntil(SimEnv& env, pthread_mutex_t* mutex, const timespec& deadline) {
  ++hook_state().counters.waits;
  pthread_mutex_unlock(mutex);
  const bool ran = env.RunJobOrSleepUntil(MicrosOf(deadline));
  pthread_mutex_lock(mutex);
  return ran ? 0 : ETIMEDOUT;
}

}  // namespace

extern "C" int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  SimEnv* const env = SimEnv::Current();
  if (env == nullptr) {
    static const auto original = Original<int (*)(pthread_cond_t*, pthread_mutex_t*)>("pthread_cond_wait");
    return original(condition, mutex);
  }
  ++hook_state().counters.waits;
  pthread_mutex_unlock(mutex);
  env->RunJobForWait();
  pthread_mutex_lock(mutex);
  return 0;
}

extern "C" int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* deadline) {
  if (SimEnv* const env = SimEnv::Current(); env != nullptr) return WaitUntil(*env, mutex, *deadline);
  static const auto original =
      Original<int (*)(pthread_cond_t*, pthread_mutex_t*, const timespec*)>("pthread_cond_timedwait");
  return original(condition, mutex, deadline);
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                                      const timespec* deadline) {
  if (SimEnv* const env = SimEnv::Current(); env != nullptr) return WaitUntil(*env, mutex, *deadline);
  static const auto original =
      Original<int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*)>("pthread_cond_clockwait");
  return original(condition, mutex, clock, deadline);
}

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*start)(void*),
                              void* argument) {
  if (SimEnv::Current() != nullptr || hook_state().threads_forbidden) {
    orrery::sim::ReportForbiddenCall("pthread_create");
  }
  static const auto original =
      Original<int (*)(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*)>("pthread_create");
  return original(thread, attributes, start, argument);
}

extern "C" __attribute__((no_sanitize("address"))) size_t malloc_usable_size(void* block) {
  if (orrery_sim_requested_size != nullptr) {
    if (const size_t requested = orrery_sim_requested_size(block); requested > 0) return requested;
  }
  static const auto original = Original<size_t (*)(void*)>("malloc_usable_size");
  return original(block);
}

namespace orrery::sim::rocks_private {

rocksdb::Status RegisterPeriodicTask() {
  ++hook_state().counters.timers;
  return rocksdb::Status::OK();
}

std::string GenerateDbSessionId() {
  SimEnv* const env = SimEnv::Current();
  ORRERY_ASSERT_THAT(env != nullptr, "RocksDB is entered through a RocksScope only");
  ++hook_state().counters.session_ids;
  return env->NextSessionId();
}

rocksdb::Status WriteOptionsFile() {
  return rocksdb::Status::OK();
}

}  // namespace orrery::sim::rocks_private
