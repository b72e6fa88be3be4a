// What the protocol costs without this library: lock loops in C over blocking hiredis (0.14 to 1.x).
//
// The commands are given from outside, as templates: the same loop runs the library's own scripts and the plain
// `SET NX PX` that other libraries use, so that the two baselines differ in nothing but what goes over the wire.

#ifndef REDIS_LOCKS_CRAWREDIS_H
#define REDIS_LOCKS_CRAWREDIS_H

#include <stddef.h>
#include <stdint.h>

// What stands in the middle of an argument. The token is the time in microseconds, and always greater than the one before.
enum raw_hole { RAW_HOLE_NONE, RAW_HOLE_NAME, RAW_HOLE_OWNER, RAW_HOLE_TOKEN };

typedef struct raw_argument {
    const char *prefix;
    size_t prefix_length;
    int hole;
    const char *suffix;
    size_t suffix_length;
} raw_argument;

typedef struct raw_command {
    const raw_argument *arguments;
    int count;
} raw_command;

// Makes all further tokens greater than this one.
void raw_pass_token(int64_t token);

// A connection, owned by one thread at a time.
typedef struct raw_connection raw_connection;

// NULL with a sentence in `error` on failure. `path`, if not NULL, is that of a Unix socket and wins over host and port. A server
// that says nothing for `patience_ms`, while an answer is waited for, breaks the connection.
raw_connection *raw_connect(const char *host, int port, const char *path, int patience_ms, char *error, size_t error_size);
void raw_close(raw_connection *connection);
// Why it is broken.
const char *raw_error(const raw_connection *connection);

// Sends one command and prints its reply, nested arrays line by line, into a string that raw_free() releases.
// `is_error` is set for an error reply. NULL when the connection is broken.
char *raw_query(raw_connection *connection, int count, const char *const *arguments, const size_t *lengths,
                int *is_error);
// Waits for one more line that the server sends by itself (MONITOR), at most `milliseconds`. NULL when none came.
char *raw_next_line(raw_connection *connection, int milliseconds);
void raw_free(char *text);

// Counts of times, by classes that are narrower than a thousandth of the time in them, up to a minute. They are those of an
// HdrHistogram with three digits, so that it can take them over as they are.
enum { RAW_TIME_CLASSES = 27 * 1024 };
void raw_count_time(uint64_t *classes, uint64_t time_ns);
// The shortest time of a class.
uint64_t raw_time_of_class(int class);

typedef struct raw_plan {
    // One per node.
    raw_connection *const *connections;
    const raw_command *acquires;
    const raw_command *releases;
    int nodes;
    // How many locks are taken in one batch, each under a name of its own.
    int depth;
    // Names are this, followed by a number from 0 to `names` - 1, taken in turn. At least `depth` of them.
    const char *name_prefix;
    int64_t names;
    uint64_t seed;
    uint64_t duration_ns;
    // 0 for no limit.
    uint64_t maximum_pairs;
    // Only one of the two halves: for the server's time of each.
    int skip_acquire;
    int skip_release;
    // Owners by number instead of at random, so that a run of releases fits a run of acquires.
    int owners_by_name;
} raw_plan;

typedef struct raw_result {
    uint64_t pairs;
    uint64_t elapsed_ns;
    // Replies that were not a grant, or not a deletion.
    uint64_t refused_acquires;
    uint64_t refused_releases;
    // How long the batches took: RAW_TIME_CLASSES counts, which the caller has set to 0.
    uint64_t *times;
    char error[256];
} raw_result;

// Runs until the duration or the number of pairs is reached. Like the library, it goes on as soon as a majority of the nodes has
// answered; what the others answer is read and counted later. 0, or -1 with a sentence in `error`.
int raw_run(const raw_plan *plan, raw_result *result);

uint64_t raw_now_ns(void);
// "0.14.1"
const char *raw_hiredis_version(void);

// Pins every thread of a process to one core, or lets it run on all again. All are those that this process might use at the
// first call (see `taskset`); the one is the last of them. 0, or -1 where that is not possible.
int raw_pin_process(int process, int is_pinned);
int raw_core_count(void);

// User and system time of this process so far, in microseconds.
uint64_t raw_process_cpu_us(void);

#endif
