#ifndef REDIS_LOCKS_CRAWREDIS_INTERNAL_H
#define REDIS_LOCKS_CRAWREDIS_INTERNAL_H

#include <hiredis/hiredis.h>
#include <stdint.h>

#include "CRawRedis.h"

enum { OWNER_LENGTH = 40, NAME_LENGTH = 256, TOKEN_LENGTH = 16 };

// A lock that is to be taken: what fills the holes of a command.
typedef struct raw_lock {
    char name[NAME_LENGTH];
    size_t name_length;
    char owner[OWNER_LENGTH];
    char token[TOKEN_LENGTH + 1];
} raw_lock;

// Why a connection can no longer be used.
const char *raw_complaint(const redisContext *context);

struct raw_connection {
    redisContext *context;
    int patience_ms;
};

#endif
