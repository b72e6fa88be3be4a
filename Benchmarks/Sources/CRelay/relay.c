// Without this, pselect() refuses descriptors from FD_SETSIZE on under macOS.
#define _DARWIN_UNLIMITED_SELECT

#include "CRelay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#if defined(__linux__)
#include <sys/epoll.h>
#include <sys/prctl.h>
#endif

// The bytes of one read. An empty chunk marks the end of the stream.
typedef struct chunk {
    struct chunk *next;
    uint64_t due_ns;
    size_t length, written;
    char bytes[];
} chunk;

// A socket, with what was read from it and is on its way to its peer.
typedef struct side {
    int is_open, peer;
    chunk *first, *last;
} side;

// Each relayed connection takes two descriptors.
enum { most_descriptors = 8 * FD_SETSIZE };

// pselect() is used because poll() cannot wait for less than a millisecond, and macOS has no ppoll(). It reads these
// parts as one long set.
typedef struct descriptor_set {
    fd_set parts[most_descriptors / FD_SETSIZE];
} descriptor_set;

static void add(int descriptor, descriptor_set *set) {
    FD_SET(descriptor % FD_SETSIZE, &set->parts[descriptor / FD_SETSIZE]);
}

static int contains(int descriptor, const descriptor_set *set) {
    return FD_ISSET(descriptor % FD_SETSIZE, &set->parts[descriptor / FD_SETSIZE]);
}

// Indexed by descriptor.
static side sides[most_descriptors];
static int highest;

#if defined(__linux__)

// The cost of pselect() grows with the number of sockets, so it watches one epoll set instead of them all.
static int readers;

static int begin_reading(void) { return readers = epoll_create1(0); }

static void set_reading(int descriptor, int is_on) {
    struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
    epoll_ctl(readers, is_on ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, descriptor, &event);
}

static void watch_readers(descriptor_set *readable) { add(readers, readable); }

static void collect_readers(descriptor_set *readable) {
    static struct epoll_event events[most_descriptors];
    int count = contains(readers, readable) ? epoll_wait(readers, events, most_descriptors, 0) : 0;
    for (int index = 0; index < count; index++) add(events[index].data.fd, readable);
}

#else

static descriptor_set readers;

static int begin_reading(void) { return 0; }

static void set_reading(int descriptor, int is_on) {
    if (is_on) add(descriptor, &readers);
    else FD_CLR(descriptor % FD_SETSIZE, &readers.parts[descriptor / FD_SETSIZE]);
}

static void watch_readers(descriptor_set *readable) { *readable = readers; }

static void collect_readers(descriptor_set *readable) { (void)readable; }

#endif

static uint64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

int relay_listen(relay_route *route) {
    struct sockaddr_in address = loopback(0);
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (listener < 0) return -1;
    if (bind(listener, (struct sockaddr *)&address, length) != 0 || listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &length) != 0) {
        close(listener);
        return -1;
    }
    route->listener = listener;
    route->port = ntohs(address.sin_port);
    if (listener > highest) highest = listener;
    return 0;
}

static void open_side(int descriptor, int peer) {
    int on = 1;
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    // A server that was stopped must not stop the relay for the others.
    fcntl(descriptor, F_SETFL, O_NONBLOCK);
    sides[descriptor] = (side){.is_open = 1, .peer = peer};
    set_reading(descriptor, 1);
    if (descriptor > highest) highest = descriptor;
}

static void drop_first(side *from) {
    chunk *first = from->first;
    from->first = first->next;
    free(first);
}

static void close_side(int descriptor) {
    while (sides[descriptor].first != NULL) drop_first(&sides[descriptor]);
    sides[descriptor].is_open = 0;
    set_reading(descriptor, 0);
    close(descriptor);
}

// Closes the client's connection if its server cannot be reached. Fails when the descriptors run out, because a client
// that lacks one of its connections still works, but differently, and would falsify the measurement.
static int accept_client(const relay_route *route) {
    struct sockaddr_in address = loopback(route->target_port);
    int client = accept(route->listener, NULL, NULL);
    if (client < 0) return errno == EMFILE || errno == ENFILE ? -1 : 0;
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (server < 0) return -1;
    if (connect(server, (struct sockaddr *)&address, sizeof address) == 0) {
        open_side(client, server);
        open_side(server, client);
        return 0;
    }
    close(client);
    close(server);
    return 0;
}

// Raises or lowers the limit of open files, so that the system hands out only descriptors that fit into a set.
static int limit_descriptors(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return -1;
    limit.rlim_cur = limit.rlim_max < most_descriptors ? limit.rlim_max : most_descriptors;
    return setrlimit(RLIMIT_NOFILE, &limit);
}

static int receive(int descriptor, uint64_t delay_ns) {
    static char buffer[1 << 16];
    side *from = &sides[descriptor];
    ssize_t count = read(descriptor, buffer, sizeof buffer);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    size_t length = count > 0 ? (size_t)count : 0;
    chunk *added = malloc(sizeof(chunk) + length);
    if (added == NULL) return -1;
    *added = (chunk){.due_ns = now_ns() + delay_ns, .length = length};
    memcpy(added->bytes, buffer, length);
    *(from->first == NULL ? &from->first : &from->last->next) = added;
    from->last = added;
    if (length == 0) set_reading(descriptor, 0);
    return 0;
}

// Writes the chunks that are due, until the peer's socket is full.
static void deliver(int descriptor, uint64_t now) {
    side *from = &sides[descriptor];
    while (from->first != NULL && from->first->due_ns <= now) {
        chunk *first = from->first;
        if (first->length == 0) {
            close_side(from->peer);
            close_side(descriptor);
            return;
        }
        ssize_t count = write(from->peer, first->bytes + first->written, first->length - first->written);
        if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
        // Drop the chunk if the peer is gone. The peer's own side reads the end of the stream after any earlier data.
        first->written = count < 0 ? first->length : first->written + (size_t)count;
        if (first->written == first->length) drop_first(from);
    }
}

// Adds the sockets that must become writable, and returns the longest time to wait, in nanoseconds.
static uint64_t watch(descriptor_set *writable, uint64_t now) {
    uint64_t wait = 60000000000u;
    for (int descriptor = 0; descriptor <= highest; descriptor++) {
        const side *from = &sides[descriptor];
        if (from->first == NULL) continue;
        if (from->first->due_ns <= now) add(from->peer, writable);
        else if (from->first->due_ns - now < wait) wait = from->first->due_ns - now;
    }
    return wait;
}

void relay_run(const relay_route *routes, int count, uint64_t delay_ns) {
    signal(SIGPIPE, SIG_IGN);
#if defined(__linux__)
    // By default a timer may be 50 microseconds late.
    prctl(PR_SET_TIMERSLACK, 1UL);
#endif
    if (limit_descriptors() != 0 || begin_reading() < 0) return;
    for (;;) {
        descriptor_set readable = {0};
        descriptor_set writable = {0};
        watch_readers(&readable);
        for (int index = 0; index < count; index++) add(routes[index].listener, &readable);
        uint64_t wait = watch(&writable, now_ns());
        struct timespec timeout = {(time_t)(wait / 1000000000u), (long)(wait % 1000000000u)};
        if (pselect(highest + 1, readable.parts, writable.parts, NULL, &timeout, NULL) < 0) {
            if (errno == EINTR) continue;
            return;
        }
        collect_readers(&readable);
        for (int descriptor = 0; descriptor <= highest; descriptor++)
            if (sides[descriptor].is_open && contains(descriptor, &readable) && receive(descriptor, delay_ns) != 0) return;
        for (int descriptor = 0; descriptor <= highest; descriptor++)
            if (sides[descriptor].first != NULL) deliver(descriptor, now_ns());
        for (int index = 0; index < count; index++)
            if (contains(routes[index].listener, &readable) && accept_client(&routes[index]) != 0) return;
    }
}
