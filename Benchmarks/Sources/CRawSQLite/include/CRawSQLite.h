// What a transaction costs without this library: a loop in C over SQLite, on one connection, which nobody disputes.
//
// The statements are given from outside, as texts: those that the store itself was seen to send.

#ifndef REDIS_LOCKS_CRAWSQLITE_H
#define REDIS_LOCKS_CRAWSQLITE_H

#include <stddef.h>
#include <stdint.h>

typedef struct raw_transaction {
    // Each may have ?1, the 16 bytes of a new id; ?2, a text that nobody else has; ?3, a row's number; ?4, its name.
    const char *const *statements;
    int count;
    // The rows: numbers from here on, and names of this and a number from 1 on. One of them is taken at random.
    int64_t first_row;
    const char *name_prefix;
    int rows;
    uint64_t seed;
} raw_transaction;

// Runs it for so long, with every commit on the disk. Returns how many were committed, or -1 with a sentence in `error`.
int64_t raw_sqlite_run(const char *path, const raw_transaction *transaction, uint64_t duration_ns, char *error,
                       size_t error_size);

#endif
