/* For LD_PRELOAD: answers for host names that end in ".test" from the variable TEST_NAMES, so that each process of a
 * test can have its own view. It holds entries such as "db.test=127.0.0.1,127.0.0.2", separated by blanks. A name
 * without an entry is unknown, and one whose entry is "silent" is never answered. */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** result) {
  int (*original)(const char*, const char*, const struct addrinfo*, struct addrinfo**);
  *(void**)&original = dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strstr(name, ".test") == NULL) return original(name, service, hints, result);
  char names[1024], key[256], *rest = NULL;
  snprintf(names, sizeof names, " %s", getenv("TEST_NAMES"));
  snprintf(key, sizeof key, " %s=", name);
  char* entry = strstr(names, key);
  if (entry == NULL) return EAI_NONAME;
  entry += strlen(key);
  entry[strcspn(entry, " ")] = 0;
  while (strcmp(entry, "silent") == 0) pause();
  for (char* host = strtok_r(entry, ",", &rest); host != NULL; host = strtok_r(NULL, ",", &rest)) {
    const int error = original(host, service, hints, result);
    if (error != 0) return error;
    result = &(*result)->ai_next;
  }
  return 0;
}
