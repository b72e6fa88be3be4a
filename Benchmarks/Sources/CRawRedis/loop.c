#include "CRawRedis.h"
#include "internal.h"

#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MAXIMUM_NODES = 16, MAXIMUM_ARGUMENTS = 64, ARGUMENT_LENGTH = 1024 };
// A node that owes the answers of more halves than this is waited for, whatever the majority has said: what it has not read yet
// stands in buffers.
enum { MAXIMUM_LATE_HALVES = 8 };

static uint64_t next_random(uint64_t *state) {
    uint64_t z = (*state += 0x9E3779B97F4A7C15u);
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
    return z ^ (z >> 31);
}

// Names share lanes at the servers, which accept only greater tokens than before.
static _Atomic int64_t last_token;

void raw_pass_token(int64_t token) {
    int64_t before = atomic_load(&last_token);
    while (before < token && !atomic_compare_exchange_weak(&last_token, &before, token)) continue;
}

static void make_token(raw_lock *lock) {
    struct timespec time;
    int64_t now, before = atomic_load(&last_token), next;
    clock_gettime(CLOCK_REALTIME, &time);
    now = (int64_t)time.tv_sec * 1000000 + time.tv_nsec / 1000;
    do next = now > before ? now : before + 1;
    while (!atomic_compare_exchange_weak(&last_token, &before, next));
    snprintf(lock->token, sizeof(lock->token), "%016" PRId64, next);
}

static void make_owner(raw_lock *lock, uint64_t *state) {
    static const char digits[] = "0123456789abcdef";
    int index;
    uint64_t word = 0;
    for (index = 0; index < OWNER_LENGTH; index++) {
        if (index % 16 == 0) word = next_random(state);
        lock->owner[index] = digits[word & 15];
        word >>= 4;
    }
}

static int proposes_token(const raw_command *command) {
    int index;
    for (index = 0; index < command->count; index++)
        if (command->arguments[index].hole == RAW_HOLE_TOKEN) return 1;
    return 0;
}

static size_t middle_of(const raw_lock *lock, int hole, const char **middle) {
    *middle = hole == RAW_HOLE_NAME ? lock->name : hole == RAW_HOLE_OWNER ? lock->owner : lock->token;
    return hole == RAW_HOLE_NAME ? lock->name_length : hole == RAW_HOLE_OWNER ? OWNER_LENGTH : TOKEN_LENGTH;
}

static char *spell_line(char *out, char mark, size_t number) {
    size_t power = 1;
    *out++ = mark;
    while (number / power >= 10) power *= 10;
    for (; power > 0; power /= 10) *out++ = (char)('0' + number / power % 10);
    *out++ = '\r';
    *out++ = '\n';
    return out;
}

// Like redisAppendCommandArgv(), without its allocation and its format strings.
static int append_spelt(redisContext *context, int count, const char **arguments, const size_t *lengths) {
    // A mark, 20 digits, and two line ends.
    enum { FRAME = 25 };
    char command[4 * ARGUMENT_LENGTH];
    char *out = spell_line(command, '*', (size_t)count);
    int index;
    for (index = 0; index < count; index++) {
        if (lengths[index] + FRAME > (size_t)(command + sizeof(command) - out)) return REDIS_ERR;
        out = spell_line(out, '$', lengths[index]);
        memcpy(out, arguments[index], lengths[index]);
        out += lengths[index];
        *out++ = '\r';
        *out++ = '\n';
    }
    return redisAppendFormattedCommand(context, command, (size_t)(out - command));
}

static int append(redisContext *context, const raw_command *command, const raw_lock *lock) {
    static _Thread_local char filled[MAXIMUM_ARGUMENTS][ARGUMENT_LENGTH];
    const char *arguments[MAXIMUM_ARGUMENTS];
    size_t lengths[MAXIMUM_ARGUMENTS];
    int index;
    if (command->count > MAXIMUM_ARGUMENTS) return REDIS_ERR;
    for (index = 0; index < command->count; index++) {
        const raw_argument *argument = &command->arguments[index];
        const char *middle;
        size_t middle_length = middle_of(lock, argument->hole, &middle);
        char *out = filled[index];
        if (argument->hole == RAW_HOLE_NONE) {
            arguments[index] = argument->prefix;
            lengths[index] = argument->prefix_length;
            continue;
        }
        lengths[index] = argument->prefix_length + middle_length + argument->suffix_length;
        if (lengths[index] > ARGUMENT_LENGTH) return REDIS_ERR;
        memcpy(out, argument->prefix, argument->prefix_length);
        memcpy(out + argument->prefix_length, middle, middle_length);
        memcpy(out + argument->prefix_length + middle_length, argument->suffix, argument->suffix_length);
        arguments[index] = out;
    }
    return append_spelt(context, command->count, arguments, lengths);
}

// Our script answers {'granted', token, ...}, or 'passed' when a rival's token came first. SET NX answers OK.
static int is_grant(const redisReply *reply) {
    if (reply->type == REDIS_REPLY_ARRAY) {
        if (reply->elements == 0 || reply->element[0]->type != REDIS_REPLY_STRING) return 0;
        return strcmp(reply->element[0]->str, "granted") == 0 || strcmp(reply->element[0]->str, "passed") == 0;
    }
    return reply->type == REDIS_REPLY_STATUS;
}

static int is_deletion(const redisReply *reply) { return reply->type == REDIS_REPLY_INTEGER && reply->integer == 1; }

// How many commands a node was sent, and how many it has answered. It answers in order, and the halves take turns: so the number
// of an answer says what was asked.
typedef struct expectation {
    int64_t sent;
    int64_t answered;
} expectation;

static int is_next_a_release(const raw_plan *plan, const expectation *expected) {
    if (plan->skip_acquire || plan->skip_release) return plan->skip_acquire;
    return expected->answered / plan->depth % 2 == 1;
}

static void count_reply(const raw_plan *plan, redisReply *reply, expectation *expected, raw_result *result) {
    if (is_next_a_release(plan, expected)) {
        if (!is_deletion(reply)) result->refused_releases++;
    } else if (!is_grant(reply)) {
        result->refused_acquires++;
    }
    expected->answered++;
    freeReplyObject(reply);
}

static int fail(raw_result *result, const char *what, const redisContext *context) {
    snprintf(result->error, sizeof(result->error), "%s: %s", what,
             context != NULL && context->err ? raw_complaint(context) : "unexpected");
    return -1;
}

// One node: write, then read, which blocks.
static int exchange_with_one(const raw_plan *plan, expectation *expected, raw_result *result) {
    redisContext *context = plan->connections[0]->context;
    while (expected->answered < expected->sent) {
        void *reply = NULL;
        if (redisGetReply(context, &reply) != REDIS_OK) return fail(result, "reply", context);
        count_reply(plan, reply, expected, result);
    }
    return 0;
}

// Whether so many nodes owe nothing, and none of the others too much.
static int have_answered(const raw_plan *plan, const expectation *expected, int enough) {
    int node, complete = 0;
    for (node = 0; node < plan->nodes; node++) {
        int64_t owed = expected[node].sent - expected[node].answered;
        if (owed > (int64_t)MAXIMUM_LATE_HALVES * plan->depth) return 0;
        complete += owed == 0;
    }
    return complete >= enough;
}

// Several nodes: write to all, then read from whichever answers, until `enough` of them have answered everything. What the others
// still owe is read in the next exchange.
static int exchange_with_several(const raw_plan *plan, expectation *expected, int enough, raw_result *result) {
    struct pollfd descriptors[MAXIMUM_NODES];
    int node;
    for (node = 0; node < plan->nodes; node++) {
        redisContext *context = plan->connections[node]->context;
        int done = 0;
        while (!done)
            if (redisBufferWrite(context, &done) != REDIS_OK) return fail(result, "write", context);
        descriptors[node].fd = expected[node].answered < expected[node].sent ? context->fd : -1;
        descriptors[node].events = POLLIN;
    }
    while (!have_answered(plan, expected, enough)) {
        if (poll(descriptors, (nfds_t)plan->nodes, 5000) <= 0) return fail(result, "no node answers", NULL);
        for (node = 0; node < plan->nodes; node++) {
            redisContext *context = plan->connections[node]->context;
            if (descriptors[node].fd < 0 || descriptors[node].revents == 0) continue;
            if (redisBufferRead(context) != REDIS_OK) return fail(result, "read", context);
            while (expected[node].answered < expected[node].sent) {
                void *reply = NULL;
                if (redisGetReplyFromReader(context, &reply) != REDIS_OK) return fail(result, "reply", context);
                if (reply == NULL) break;
                count_reply(plan, reply, &expected[node], result);
            }
            if (expected[node].answered == expected[node].sent) descriptors[node].fd = -1;
        }
    }
    return 0;
}

static int exchange(const raw_plan *plan, expectation *expected, int enough, raw_result *result) {
    return plan->nodes == 1 ? exchange_with_one(plan, expected, result)
                            : exchange_with_several(plan, expected, enough, result);
}

static int append_all(const raw_plan *plan, const raw_command *commands, const raw_lock *locks, raw_result *result) {
    int node, index;
    for (node = 0; node < plan->nodes; node++)
        for (index = 0; index < plan->depth; index++)
            if (append(plan->connections[node]->context, &commands[node], &locks[index]) != REDIS_OK)
                return fail(result, "command", plan->connections[node]->context);
    return 0;
}

static int half(const raw_plan *plan, const raw_command *commands, const raw_lock *locks, expectation *expected, raw_result *result) {
    int node;
    if (append_all(plan, commands, locks, result) != 0) return -1;
    for (node = 0; node < plan->nodes; node++) expected[node].sent += plan->depth;
    return exchange(plan, expected, plan->nodes / 2 + 1, result);
}

static int run_batches(const raw_plan *plan, raw_lock *locks, raw_result *result) {
    expectation expected[MAXIMUM_NODES] = {{0, 0}};
    uint64_t random = plan->seed, start = raw_now_ns(), before = start;
    int64_t name = 0;
    int needs_token = proposes_token(plan->acquires);
    while (before - start < plan->duration_ns && (plan->maximum_pairs == 0 || result->pairs < plan->maximum_pairs)) {
        uint64_t now;
        int index;
        for (index = 0; index < plan->depth; index++) {
            uint64_t by_name = plan->seed ^ ((uint64_t)name * 0x9E3779B97F4A7C15u);
            // A worker that keeps its name spells it once, as the library's do.
            if (locks[index].name_length == 0 || plan->names > plan->depth)
                locks[index].name_length =
                    (size_t)snprintf(locks[index].name, NAME_LENGTH, "%s%" PRId64, plan->name_prefix, name);
            make_owner(&locks[index], plan->owners_by_name ? &by_name : &random);
            if (needs_token) make_token(&locks[index]);
            name = name + 1 == plan->names ? 0 : name + 1;
        }
        if (!plan->skip_acquire && half(plan, plan->acquires, locks, expected, result) != 0) return -1;
        if (!plan->skip_release && half(plan, plan->releases, locks, expected, result) != 0) return -1;
        now = raw_now_ns();
        raw_count_time(result->times, now - before);
        result->pairs += (uint64_t)plan->depth;
        before = now;
    }
    result->elapsed_ns = raw_now_ns() - start;
    // No pair needed what some nodes still owe, but it must not be taken for answers to the next run.
    return exchange(plan, expected, plan->nodes, result);
}

int raw_run(const raw_plan *plan, raw_result *result) {
    raw_lock *locks;
    int status;
    result->error[0] = '\0';
    if (plan->nodes < 1 || plan->nodes > MAXIMUM_NODES || plan->depth < 1 || plan->names < plan->depth) {
        snprintf(result->error, sizeof(result->error), "a plan that cannot work");
        return -1;
    }
    locks = calloc((size_t)plan->depth, sizeof(*locks));
    if (locks == NULL) return fail(result, "memory", NULL);
    status = run_batches(plan, locks, result);
    free(locks);
    return status;
}
