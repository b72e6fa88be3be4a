#include "CRawRedis.h"
#include "internal.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// Sends the command, behind a look at the name if it is to be registered. The first reply of the command says whether it was granted.
static int send_and_judge(redisContext *context, const raw_command *command, const raw_lock *lock, int registers, int *is_grant) {
    int index, replies = raw_answers(command) + registers;
    if (registers && redisAppendCommand(context, "PTTL %b", lock->name, lock->name_length) != REDIS_OK) return -1;
    if (raw_append(context, command, lock) != REDIS_OK) return -1;
    for (index = 0; index < replies; index++) {
        void *reply = NULL;
        if (redisGetReply(context, &reply) != REDIS_OK || reply == NULL) return -1;
        if (index == registers) *is_grant = raw_is_grant(reply);
        freeReplyObject(reply);
    }
    return 0;
}

static int name_lock(raw_lock *lock, const char *name) {
    lock->name_length = strlen(name);
    if (lock->name_length >= sizeof(lock->name)) return -1;
    memcpy(lock->name, name, lock->name_length + 1);
    return 0;
}

int raw_wait(raw_connection *commands, raw_connection *told, const raw_command *acquire, const char *name, uint64_t seed,
             uint64_t *when_ns) {
    raw_lock lock;
    int is_grant = 0, is_told = 0;
    if (name_lock(&lock, name) != 0) return -1;
    raw_make_owner(&lock, &seed);
    for (;;) {
        void *message = NULL;
        // What was told of must be read once more to be told of again, but first it may be free.
        if (send_and_judge(commands->context, acquire, &lock, !is_told, &is_grant) != 0) return -1;
        if (is_grant) break;
        is_told = !is_told;
        if (!is_told) continue;
        if (redisGetReply(told->context, &message) != REDIS_OK || message == NULL) return -1;
        freeReplyObject(message);
    }
    *when_ns = raw_now_ns();
    return 0;
}

// Registers the name and asks for it, in one write, as the library does where others compete. The token, 0 when it is held, or -1.
static int64_t ask(const raw_rival *rival, const raw_lock *lock) {
    redisContext *context = rival->commands->context;
    int64_t token = 0;
    int answers;
    if (redisAppendCommand(context, "CLIENT CACHING YES") != REDIS_OK) return -1;
    if (redisAppendCommand(context, "PTTL %b", lock->name, lock->name_length) != REDIS_OK) return -1;
    if (raw_append(context, rival->acquire, lock) != REDIS_OK) return -1;
    for (answers = 0; answers < 3; answers++) {
        void *reply = NULL;
        if (redisGetReply(context, &reply) != REDIS_OK || reply == NULL) return -1;
        if (answers == 2 && raw_is_grant(reply)) {
            const redisReply *grant = reply;
            token = grant->elements > 1 && grant->element[1]->str != NULL ? strtoll(grant->element[1]->str, NULL, 10) : -1;
        }
        freeReplyObject(reply);
    }
    return token;
}

// Waits until something is told, and reads all of it: to ask once is enough. 0 also when the time is over.
static int listen(raw_connection *told, uint64_t until_ns) {
    int count = 0;
    for (;;) {
        void *message = NULL;
        uint64_t now = raw_now_ns();
        struct pollfd descriptor = {told->context->fd, POLLIN, 0};
        if (redisGetReplyFromReader(told->context, &message) != REDIS_OK) return -1;
        if (message != NULL) {
            freeReplyObject(message);
            count++;
            continue;
        }
        if (count > 0 || now >= until_ns) return 0;
        if (poll(&descriptor, 1, (int)((until_ns - now) / 1000000u) + 1) > 0 && redisBufferRead(told->context) != REDIS_OK)
            return -1;
    }
}

int64_t raw_compete(const raw_rival *rival, uint64_t until_ns, raw_hold *holds, int64_t capacity) {
    uint64_t seed = rival->seed;
    int64_t count = 0;
    raw_lock lock;
    if (name_lock(&lock, rival->name) != 0) return -1;
    while (raw_now_ns() < until_ns) {
        struct timespec duration = {(time_t)(rival->hold_ns / 1000000000u), (long)(rival->hold_ns % 1000000000u)};
        raw_hold hold = {0, 0, 0};
        void *reply = NULL;
        raw_make_owner(&lock, &seed);
        while ((hold.token = ask(rival, &lock)) == 0) {
            if (listen(rival->told, until_ns) != 0) return -1;
            if (raw_now_ns() >= until_ns) return count;
        }
        if (hold.token < 0) return -1;
        hold.began_ns = raw_now_ns();
        if (rival->hold_ns > 0) nanosleep(&duration, NULL);
        hold.ended_ns = raw_now_ns();
        if (count < capacity) holds[count] = hold;
        count++;
        if (raw_append(rival->commands->context, rival->release, &lock) != REDIS_OK) return -1;
        if (redisGetReply(rival->commands->context, &reply) != REDIS_OK || reply == NULL) return -1;
        freeReplyObject(reply);
        // The others' turn, as with the library: to ask at once would mostly be to keep the name.
        nanosleep(&(struct timespec){0, 1000000}, NULL);
    }
    return count;
}

static int look(redisContext *context, const char *name, size_t length) {
    if (redisAppendCommand(context, "CLIENT CACHING YES") != REDIS_OK) return -1;
    return redisAppendCommand(context, "PTTL %b", name, length) == REDIS_OK ? 0 : -1;
}

// Reads each name of a notification again. How many those are, or -1.
static int look_again(redisContext *context, const redisReply *message) {
    const redisReply *names = message->elements == 3 ? message->element[2] : NULL;
    size_t index, count = names != NULL ? names->elements : 0;
    for (index = 0; index < count; index++) {
        if (look(context, names->element[index]->str, names->element[index]->len) != 0) return -1;
    }
    return (int)count;
}

static int64_t thread_cpu_us(void) {
    struct timespec time = {0, 0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (int64_t)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

int64_t raw_follow(raw_connection *commands, raw_connection *told, uint64_t until_ns) {
    int64_t before = thread_cpu_us();
    while (raw_now_ns() < until_ns) {
        void *message = NULL;
        int answers = 0;
        if (redisGetReply(told->context, &message) != REDIS_OK) return -1;
        while (message != NULL) {
            int count = look_again(commands->context, message);
            freeReplyObject(message);
            if (count < 0 || redisGetReplyFromReader(told->context, &message) != REDIS_OK) return -1;
            answers += 2 * count;
        }
        for (; answers > 0; answers--) {
            if (redisGetReply(commands->context, &message) != REDIS_OK || message == NULL) return -1;
            freeReplyObject(message);
        }
    }
    return thread_cpu_us() - before;
}
