#if defined(__linux__)
#define _GNU_SOURCE
#endif
#include "CCounters.h"

#include <stddef.h>

#if defined(__linux__) && defined(__GLIBC__)

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// Relaxed: figures are read when everything that is counted has ended.
static _Atomic uint64_t allocations, allocated_bytes, writes, wakes, reads, polls;

static void count(_Atomic uint64_t *counter, uint64_t by) { atomic_fetch_add_explicit(counter, by, memory_order_relaxed); }

// glibc's own, under the names that it keeps for those who stand in front of it.
extern void *__libc_malloc(size_t);
extern void *__libc_calloc(size_t, size_t);
extern void *__libc_realloc(void *, size_t);
extern void *__libc_memalign(size_t, size_t);

static void count_allocation(size_t size) {
    count(&allocations, 1);
    count(&allocated_bytes, size);
}

void *malloc(size_t size) {
    count_allocation(size);
    return __libc_malloc(size);
}

void *calloc(size_t number, size_t size) {
    count_allocation(number * size);
    return __libc_calloc(number, size);
}

void *realloc(void *memory, size_t size) {
    count_allocation(size);
    return __libc_realloc(memory, size);
}

void *aligned_alloc(size_t alignment, size_t size) {
    count_allocation(size);
    return __libc_memalign(alignment, size);
}

int posix_memalign(void **memory, size_t alignment, size_t size) {
    void *result;
    count_allocation(size);
    result = __libc_memalign(alignment, size);
    if (result == NULL) return ENOMEM;
    *memory = result;
    return 0;
}

static int is_socket(int descriptor) {
    struct stat status;
    int saved = errno, result;
    result = fstat(descriptor, &status) == 0 && S_ISSOCK(status.st_mode);
    errno = saved;
    return result;
}

ssize_t write(int descriptor, const void *bytes, size_t length) {
    count(is_socket(descriptor) ? &writes : &wakes, 1);
    return syscall(SYS_write, descriptor, bytes, length);
}

ssize_t writev(int descriptor, const struct iovec *parts, int number) {
    count(is_socket(descriptor) ? &writes : &wakes, 1);
    return syscall(SYS_writev, descriptor, parts, number);
}

ssize_t send(int descriptor, const void *bytes, size_t length, int flags) {
    count(&writes, 1);
    return syscall(SYS_sendto, descriptor, bytes, length, flags, NULL, 0);
}

static ssize_t count_read(ssize_t result) {
    count(result < 0 && errno == EAGAIN ? &polls : &reads, 1);
    return result;
}

ssize_t read(int descriptor, void *bytes, size_t length) {
    ssize_t result = syscall(SYS_read, descriptor, bytes, length);
    return is_socket(descriptor) ? count_read(result) : result;
}

ssize_t recv(int descriptor, void *bytes, size_t length, int flags) {
    return count_read(syscall(SYS_recvfrom, descriptor, bytes, length, flags, NULL, NULL));
}

int poll(struct pollfd *descriptors, nfds_t number, int milliseconds) {
    struct timespec patience = {milliseconds / 1000, (milliseconds % 1000) * 1000000L};
    count(&polls, 1);
    return (int)syscall(SYS_ppoll, descriptors, number, milliseconds < 0 ? NULL : &patience, NULL, 0);
}

int ppoll(struct pollfd *descriptors, nfds_t number, const struct timespec *patience, const sigset_t *mask) {
    // The kernel writes what is left of the time; the C library's callers do not expect that.
    struct timespec left = {0, 0};
    if (patience != NULL) left = *patience;
    count(&polls, 1);
    return (int)syscall(SYS_ppoll, descriptors, number, patience == NULL ? NULL : &left, mask, 8);
}

counters counters_now(void) {
    struct rusage usage;
    counters now = {allocations, allocated_bytes, writes, wakes, reads, polls, 0};
    if (getrusage(RUSAGE_SELF, &usage) == 0) now.sleeps = (uint64_t)usage.ru_nvcsw;
    return now;
}

int counters_work(void) { return 1; }

#else

counters counters_now(void) {
    counters nothing = {0};
    return nothing;
}

int counters_work(void) { return 0; }

#endif
