#include "CRawSQLite.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

typedef struct loop {
    sqlite3 *database;
    sqlite3_stmt **statements;
    int count;
    uint64_t random;
} loop;

static uint64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

// splitmix64: ids need to differ, and nothing else.
static uint64_t next_random(loop *loop) {
    uint64_t value = loop->random += 0x9e3779b97f4a7c15u;
    value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9u;
    value = (value ^ (value >> 27)) * 0x94d049bb133111ebu;
    return value ^ (value >> 31);
}

static int prepare(loop *loop, const char *path, const raw_transaction *transaction) {
    // As the store sets it: every commit is synced, and another process is waited for.
    static const char *settings = "PRAGMA synchronous = FULL; PRAGMA foreign_keys = ON; PRAGMA fullfsync = ON;"
                                  "PRAGMA checkpoint_fullfsync = ON;";
    if (sqlite3_open_v2(path, &loop->database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL) != SQLITE_OK) return -1;
    sqlite3_busy_timeout(loop->database, 5000);
    if (sqlite3_exec(loop->database, settings, NULL, NULL, NULL) != SQLITE_OK) return -1;
    loop->statements = calloc((size_t)transaction->count, sizeof(sqlite3_stmt *));
    if (loop->statements == NULL) return -1;
    for (loop->count = 0; loop->count < transaction->count; loop->count++) {
        const char *text = transaction->statements[loop->count];
        if (sqlite3_prepare_v3(loop->database, text, -1, SQLITE_PREPARE_PERSISTENT, &loop->statements[loop->count], NULL)
            != SQLITE_OK) return -1;
    }
    return 0;
}

static int run_once(loop *loop, const raw_transaction *transaction) {
    uint64_t id[2] = {next_random(loop), next_random(loop)};
    int row = (int)(next_random(loop) % (uint64_t)transaction->rows);
    char holder[40], name[200];
    int index;
    snprintf(holder, sizeof holder, "buyer %llu", (unsigned long long)id[0]);
    snprintf(name, sizeof name, "%s%d", transaction->name_prefix, row + 1);
    for (index = 0; index < loop->count; index++) {
        sqlite3_stmt *statement = loop->statements[index];
        int holes = sqlite3_bind_parameter_count(statement), status;
        if (holes >= 1) sqlite3_bind_blob(statement, 1, id, sizeof id, SQLITE_STATIC);
        if (holes >= 2) sqlite3_bind_text(statement, 2, holder, -1, SQLITE_STATIC);
        if (holes >= 3) sqlite3_bind_int64(statement, 3, transaction->first_row + row);
        if (holes >= 4) sqlite3_bind_text(statement, 4, name, -1, SQLITE_STATIC);
        do { status = sqlite3_step(statement); } while (status == SQLITE_ROW);
        sqlite3_reset(statement);
        if (status != SQLITE_DONE) return -1;
    }
    return 0;
}

int64_t raw_sqlite_run(const char *path, const raw_transaction *transaction, uint64_t duration_ns, char *error,
                       size_t error_size) {
    loop loop = {NULL, NULL, 0, transaction->seed};
    int64_t done = -1;
    int index;
    if (prepare(&loop, path, transaction) == 0) {
        uint64_t end = now_ns() + duration_ns;
        done = 0;
        while (done >= 0 && now_ns() < end) done = run_once(&loop, transaction) == 0 ? done + 1 : -1;
    }
    if (done < 0) snprintf(error, error_size, "%s", loop.database == NULL ? "no memory" : sqlite3_errmsg(loop.database));
    for (index = 0; index < loop.count; index++) sqlite3_finalize(loop.statements[index]);
    free(loop.statements);
    sqlite3_close(loop.database);
    return done;
}
