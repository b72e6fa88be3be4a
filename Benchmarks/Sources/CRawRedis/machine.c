#if defined(__linux__)
#define _GNU_SOURCE
#endif
#include "CRawRedis.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#if defined(__linux__)
#include <dirent.h>
#include <pthread.h>
#include <sched.h>
#endif

uint64_t raw_now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

int raw_core_count(void) { return (int)sysconf(_SC_NPROCESSORS_ONLN); }

uint64_t raw_process_cpu_us(void) {
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0) return 0;
    return (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000u +
           (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

#if defined(__linux__)
static cpu_set_t allowed;

static void note_allowed(void) {
    CPU_ZERO(&allowed);
    sched_getaffinity(getpid(), sizeof(allowed), &allowed);
}

// A thread that is started meanwhile inherits its maker's core, so two rounds catch all.
int raw_pin_process(int process, int is_pinned) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    char path[64];
    cpu_set_t cores;
    int round, last = CPU_SETSIZE - 1, pinned = 0;
    pthread_once(&once, note_allowed);
    cores = allowed;
    if (is_pinned) {
        while (last > 0 && !CPU_ISSET(last, &allowed)) last--;
        CPU_ZERO(&cores);
        CPU_SET(last, &cores);
    }
    snprintf(path, sizeof(path), "/proc/%d/task", process);
    for (round = 0; round < 2; round++) {
        DIR *threads = opendir(path);
        struct dirent *entry;
        if (threads == NULL) return -1;
        while ((entry = readdir(threads)) != NULL) {
            int thread = atoi(entry->d_name);
            if (thread > 0 && sched_setaffinity(thread, sizeof(cores), &cores) == 0) pinned++;
        }
        closedir(threads);
    }
    return pinned > 0 ? 0 : -1;
}
#else
int raw_pin_process(int process, int is_pinned) {
    (void)process, (void)is_pinned;
    return -1;
}
#endif
