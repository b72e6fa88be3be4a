// What Swift cannot say to hiredis: reply constructors that distrust the server.
//
// hiredis (0.14 to 1.x) reserves gigabytes for `*500000000` before anyone can object. But its reader builds replies through a table
// of functions, and a function that returns NULL makes the reader fail. So the table here is where limits are enforced, while parsing.
//
// Memory: what is within the limits is built by hiredis' own constructors, and freed by freeReplyObject().
// Thread: whichever calls redisReaderGetReply(), which is the reactor's.

#ifndef REDIS_LOCKS_CHIREDIS_SHIM_H
#define REDIS_LOCKS_CHIREDIS_SHIM_H

#include <hiredis/hiredis.h>
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "connect.h"

#if HIREDIS_MAJOR >= 1
typedef size_t redis_locks_count;
#else
typedef int redis_locks_count;
#endif

// Why a constructor refused, 0 for "did not".
enum redis_locks_trip {
    REDIS_LOCKS_TRIP_NONE = 0,
    REDIS_LOCKS_TRIP_DEPTH,
    REDIS_LOCKS_TRIP_ELEMENTS,
    REDIS_LOCKS_TRIP_TOTAL,
    REDIS_LOCKS_TRIP_BULK,
    REDIS_LOCKS_TRIP_BYTES,
    REDIS_LOCKS_TRIP_TYPE,
    REDIS_LOCKS_TRIP_MEMORY
};

// One per connection. Owned by Swift's Link, which frees it after the context; reader->privdata points here.
typedef struct redis_locks_guard {
    size_t max_depth;
    size_t max_elements;
    size_t max_total;
    size_t max_bulk;
    size_t max_line;
    size_t max_bytes;
    // Of the reply being parsed.
    size_t total;
    size_t bytes;
    int trip;
    // The reader's own table.
    const redisReplyObjectFunctions *make;
} redis_locks_guard;

static inline redis_locks_guard *redis_locks_guard_of(const redisReadTask *task) {
    return (redis_locks_guard *)task->privdata;
}

static inline void *redis_locks_refuse(redis_locks_guard *guard, int trip) {
    guard->trip = trip;
    return NULL;
}

// The guard, with its counts set back if the task begins a reply.
static inline redis_locks_guard *redis_locks_begin(const redisReadTask *task) {
    redis_locks_guard *guard = redis_locks_guard_of(task);
    if (task->parent == NULL) guard->total = guard->bytes = 0;
    return guard;
}

static inline void *redis_locks_made(redis_locks_guard *guard, void *reply) {
    return reply != NULL ? reply : redis_locks_refuse(guard, REDIS_LOCKS_TRIP_MEMORY);
}

static inline void *redis_locks_create_string(const redisReadTask *task, char *bytes, size_t len) {
    redis_locks_guard *guard = redis_locks_begin(task);
    if (task->type != REDIS_REPLY_STRING && task->type != REDIS_REPLY_STATUS && task->type != REDIS_REPLY_ERROR)
        return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_TYPE);
    if (len > (task->type == REDIS_REPLY_STRING ? guard->max_bulk : guard->max_line))
        return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_BULK);
    guard->bytes += len;
    if (guard->bytes > guard->max_bytes) return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_BYTES);
    return redis_locks_made(guard, guard->make->createString(task, bytes, len));
}

static inline void *redis_locks_create_array(const redisReadTask *task, redis_locks_count count) {
    redis_locks_guard *guard = redis_locks_begin(task);
    const redisReadTask *ancestor;
    size_t depth = 1;
    size_t elements = (size_t)count;
    if (task->type != REDIS_REPLY_ARRAY) return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_TYPE);
    for (ancestor = task->parent; ancestor != NULL && depth <= guard->max_depth; ancestor = ancestor->parent) depth++;
    if (depth > guard->max_depth) return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_DEPTH);
    if (count < 0 || elements > guard->max_elements) return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_ELEMENTS);
    guard->total += elements;
    if (guard->total > guard->max_total) return redis_locks_refuse(guard, REDIS_LOCKS_TRIP_TOTAL);
    return redis_locks_made(guard, guard->make->createArray(task, count));
}

static inline void *redis_locks_create_integer(const redisReadTask *task, long long value) {
    redis_locks_guard *guard = redis_locks_begin(task);
    return redis_locks_made(guard, guard->make->createInteger(task, value));
}

static inline void *redis_locks_create_nil(const redisReadTask *task) {
    redis_locks_guard *guard = redis_locks_begin(task);
    return redis_locks_made(guard, guard->make->createNil(task));
}

#if HIREDIS_MAJOR >= 1
// RESP3 types: never negotiated, so never right.
static inline void *redis_locks_create_double(const redisReadTask *task, double value, char *bytes, size_t len) {
    (void)value, (void)bytes, (void)len;
    return redis_locks_refuse(redis_locks_guard_of(task), REDIS_LOCKS_TRIP_TYPE);
}

static inline void *redis_locks_create_bool(const redisReadTask *task, int value) {
    (void)value;
    return redis_locks_refuse(redis_locks_guard_of(task), REDIS_LOCKS_TRIP_TYPE);
}
#endif

// Puts the guard into a reader. Must come before the first read: a task copies privdata when it starts.
static inline void redis_locks_install_guard(redisReader *reader, redis_locks_guard *guard) {
    static redisReplyObjectFunctions functions = {
        .createString = redis_locks_create_string,
        .createArray = redis_locks_create_array,
        .createInteger = redis_locks_create_integer,
#if HIREDIS_MAJOR >= 1
        .createDouble = redis_locks_create_double,
        .createBool = redis_locks_create_bool,
#endif
        .createNil = redis_locks_create_nil,
        .freeObject = freeReplyObject,
    };
    guard->make = reader->fn;
    reader->fn = &functions;
    reader->privdata = guard;
}

// Bytes that were read from the socket and are not yet part of a reply.
static inline size_t redis_locks_unparsed(const redisContext *context) {
    return context->reader->len - context->reader->pos;
}

// Bytes that wait to be written.
static inline size_t redis_locks_unwritten(const redisContext *context) {
    return context->obuf == NULL ? 0 : sdslen((const sds)context->obuf);
}

#if defined(MSG_NOSIGNAL)
#define REDIS_LOCKS_SEND_FLAGS MSG_NOSIGNAL
#else
#define REDIS_LOCKS_SEND_FLAGS 0
#endif

// How large an empty buffer for writing is kept for the next turn.
#define REDIS_LOCKS_KEPT_BUFFER (1 << 18)

// Sends what the socket takes. 0: it is full; -1: the connection is broken, which the next read will tell.
//
// hiredis' own write asks for no MSG_NOSIGNAL, and a thread of the user's may not have SIGPIPE blocked.
static inline ssize_t redis_locks_send(int fd, const void *bytes, size_t length) {
    ssize_t written;
    do {
        written = send(fd, bytes, length, REDIS_LOCKS_SEND_FLAGS);
    } while (written < 0 && errno == EINTR);
    if (written >= 0) return written;
    if (errno == EAGAIN || errno == EWOULDBLOCK) return 0;
    (void)shutdown(fd, SHUT_RDWR);
    return -1;
}

// Takes what has arrived. 0: the server has closed the connection; -1: nothing is there, or `error` is set to an errno.
static inline ssize_t redis_locks_receive(int fd, void *bytes, size_t length, int *error) {
    ssize_t count = recv(fd, bytes, length, 0);
    if (count < 0 && errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR) *error = errno;
    return count;
}

// Forgets the first bytes that waited to be written. 1: no others wait; 0: some do.
//
// hiredis gives the buffer back after each write, to allocate another for the next command.
static inline int redis_locks_drop_written(redisContext *context, size_t written) {
    sds buffer = context->obuf;
    size_t rest = sdslen(buffer) - written;
    if (rest == 0 && sdsalloc(buffer) > REDIS_LOCKS_KEPT_BUFFER) {
        // hiredis cannot do without one.
        sds smaller = sdsempty();
        if (smaller != NULL) {
            sdsfree(buffer);
            context->obuf = smaller;
            return 1;
        }
    }
    memmove(buffer, buffer + written, rest);
    sdssetlen(buffer, rest);
    buffer[rest] = '\0';
    return rest == 0;
}

// Writes what waits, on a context that is connected. 1: all of it; 0: the socket is full; -1: as redis_locks_send().
static inline int redis_locks_flush(redisContext *context) {
    size_t length = redis_locks_unwritten(context);
    ssize_t written;
    if (length == 0) return 1;
    written = redis_locks_send(context->fd, context->obuf, length);
    return written <= 0 ? (int)written : redis_locks_drop_written(context, (size_t)written);
}

// Whether something has arrived that nobody has read yet.
static inline int redis_locks_has_unread(int fd) {
    char byte;
    return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

// In Swift, the name is often that of a method.
static inline void redis_locks_close(int fd) {
    (void)close(fd);
}

static inline void redis_locks_tune_socket(int fd, int keepalive_seconds) {
    int on = 1;
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
#if defined(TCP_KEEPIDLE)
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &keepalive_seconds, sizeof(keepalive_seconds));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &keepalive_seconds, sizeof(keepalive_seconds));
#elif defined(TCP_KEEPALIVE)
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPALIVE, &keepalive_seconds, sizeof(keepalive_seconds));
#endif
#if defined(SO_NOSIGPIPE)
    (void)setsockopt(fd, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof(on));
#endif
}

// Makes the close that follows throw away what the server has not received yet, and say so with a reset. After a plain one the
// kernel goes on sending for minutes, and a server that can be reached again executes commands which were repeated long ago.
static inline void redis_locks_forget_unsent(int fd) {
    struct linger now = {1, 0};
#if defined(__linux__)
    // A child process that the program has forked may have the socket, too. Then to close it does nothing; this ends the connection.
    struct sockaddr nobody;
    memset(&nobody, 0, sizeof(nobody));
    nobody.sa_family = AF_UNSPEC;
#endif
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof(now));
#if defined(__linux__)
    (void)connect(fd, &nobody, sizeof(nobody));
#endif
}

// Lets commands leave while earlier ones are unanswered. hiredis 1.x does not do that for sockets that do not block; and before it is
// connected, some systems refuse.
static inline void redis_locks_do_not_delay(int fd) {
    int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

// How an attempt to connect has ended, once there is something to write or to read: 0, or an errno.
static inline int redis_locks_connect_error(int fd) {
    struct sockaddr_storage peer;
    socklen_t peer_len = sizeof(peer);
    int error = 0;
    socklen_t len = sizeof(error);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0) return errno;
    if (error != 0) return error;
    return getpeername(fd, (struct sockaddr *)&peer, &peer_len) == 0 ? 0 : errno;
}

// Whether a TCP socket is connected to itself, which happens when a dead server's port lies in the ephemeral range:
// every command would come back as its own reply.
static inline int redis_locks_is_self_connected(int fd) {
    struct sockaddr_storage local, peer;
    socklen_t local_len = sizeof(local), peer_len = sizeof(peer);
    memset(&local, 0, sizeof(local));
    memset(&peer, 0, sizeof(peer));
    if (getsockname(fd, (struct sockaddr *)&local, &local_len) != 0) return 0;
    if (getpeername(fd, (struct sockaddr *)&peer, &peer_len) != 0) return 0;
    if (local.ss_family != AF_INET && local.ss_family != AF_INET6) return 0;
    return local_len == peer_len && memcmp(&local, &peer, local_len) == 0;
}

#endif
