// Counts what a process asks of the allocator and of the kernel, by standing in front of the C library's functions: what is
// linked into an executable is found before libc, by Swift's runtime and by hiredis alike.
//
// Linux with glibc only; elsewhere everything stays 0 and counters_work() says so.

#ifndef REDIS_LOCKS_CCOUNTERS_H
#define REDIS_LOCKS_CCOUNTERS_H

#include <stdint.h>

typedef struct counters {
    uint64_t allocations;
    uint64_t allocated_bytes;
    // To sockets.
    uint64_t writes;
    // To anything else: wake-ups.
    uint64_t wakes;
    // From sockets.
    uint64_t reads;
    // With the reads that found nothing: like polls, they depend on which thread was quicker.
    uint64_t polls;
    // How often a thread went to sleep: each hop to another one is such a time.
    uint64_t sleeps;
} counters;

// What was counted since the process began.
counters counters_now(void);
int counters_work(void);

#endif
