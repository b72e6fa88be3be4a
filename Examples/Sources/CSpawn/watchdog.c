#define _GNU_SOURCE 1
#include "CSpawn.h"

#ifdef __linux__

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static const int64_t scan_interval = 1000000000;

/// What goes through the pipe. In a message, 0 leaves a field as it is.
struct orders {
    int64_t command;
    int64_t latest_kill;
};

struct member {
    struct cspawn_process process;
    int is_asked;
};

/// The command and its descendants. A member stays one when its parent ends.
struct family {
    uint64_t mark;
    struct member *members;
    size_t count;
};

/// Marks this process and its future descendants. The mark is the soft limit of file locks, which Linux does not
/// enforce. Unlike a variable, a group or a parent, it survives `env -i`, setsid and a double fork.
static void set_mark(rlim_t mark) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_LOCKS, &limit) != 0) return;
    limit.rlim_cur = mark;
    (void)setrlimit(RLIMIT_LOCKS, &limit);
}

static int has_mark(pid_t pid, uint64_t mark) {
    char path[32], text[4096];
    (void)snprintf(path, sizeof path, "/proc/%d/limits", pid);
    int file = open(path, O_RDONLY);
    if (file < 0) return 0;
    ssize_t count = read(file, text, sizeof text - 1);
    (void)close(file);
    text[count > 0 ? count : 0] = 0;
    const char label[] = "Max file locks";
    const char *line = strstr(text, label);
    return line != NULL && strtoull(line + sizeof label, NULL, 10) == mark;
}

static struct member *find_member(const struct family *family, pid_t pid) {
    for (size_t index = 0; index < family->count; index++) {
        struct member *member = family->members + index;
        if (member->process.pid == pid) return member;
    }
    return NULL;
}

/// Returns whether the process is a member now, and was not before.
static int admit(struct family *family, struct cspawn_process process) {
    if (process.has_ended || find_member(family, process.pid) != NULL) return 0;
    struct member *larger = realloc(family->members, (family->count + 1) * sizeof *larger);
    if (larger == NULL) return 0;
    family->members = larger;
    larger[family->count++] = (struct member){ .process = process };
    return 1;
}

static void drop_ended(struct family *family) {
    size_t kept = 0;
    for (size_t index = 0; index < family->count; index++) {
        const struct member member = family->members[index];
        struct cspawn_process now;
        if (!cspawn_read_process(member.process.pid, &now)) continue;
        if (now.started == member.process.started && !now.has_ended) family->members[kept++] = member;
    }
    family->count = kept;
}

/// Returns the number of members. Only the mark finds a process whose parent has ended before any scan.
static size_t refresh(struct family *family, int reads_marks) {
    drop_ended(family);
    struct cspawn_process *all;
    const size_t count = cspawn_processes(&all);
    for (size_t index = 0; index < count && reads_marks; index++) {
        if (has_mark(all[index].pid, family->mark)) (void)admit(family, all[index]);
    }
    for (int found = 1; found > 0;) {
        found = 0;
        for (size_t index = 0; index < count; index++) {
            if (find_member(family, all[index].parent) != NULL) found += admit(family, all[index]);
        }
    }
    free(all);
    return family->count;
}

static int send_to(const struct member *member, int signal) {
    return cspawn_kill(member->process.pid, member->process.started, signal) == 0;
}

/// A second SIGTERM could abort a cleanup. A stopped process handles the first only after SIGCONT.
static void ask_to_end(struct member *member) {
    if (!member->is_asked) (void)send_to(member, SIGTERM);
    member->is_asked = 1;
    (void)send_to(member, SIGCONT);
}

/// The scan comes first, because the command's end would hide children that have lost the mark.
static void ask_command_to_end(struct family *family, pid_t pid) {
    (void)refresh(family, 0);
    struct member *command = find_member(family, pid);
    if (command != NULL) ask_to_end(command);
    cspawn_aim_tripwire(0);
}

static void pause_for(int64_t nanoseconds) {
    const int64_t longest = 50000000;
    const struct timespec pause = { .tv_nsec = nanoseconds < longest ? nanoseconds : longest };
    (void)nanosleep(&pause, NULL);
}

/// One that cannot be killed belongs to another user, and is given up.
static void kill_all(struct family *family) {
    for (int killed = 1; killed > 0 && refresh(family, 1) > 0; pause_for(10000000)) {
        killed = 0;
        for (size_t index = 0; index < family->count; index++) killed += send_to(family->members + index, SIGKILL);
    }
}

/// A process that forks and ends during a scan hides its child from that scan, but not from the next.
static int is_anything_left(struct family *family) {
    return refresh(family, 1) > 0 || refresh(family, 1) > 0;
}

static void end_family(struct family *family, struct orders orders, int64_t grace) {
    const int64_t start = cspawn_now();
    const int64_t end = start + grace < orders.latest_kill ? start + grace : orders.latest_kill;
    ask_command_to_end(family, (pid_t)orders.command);
    int was_running = 1, was_early = 1;
    for (int64_t now = start; now < end; now = cspawn_now()) {
        if (!is_anything_left(family)) return;
        struct member *command = find_member(family, (pid_t)orders.command);
        const int is_early = now < start + (end - start) / 2;
        const int asks_all = (was_running && command == NULL) || (was_early && !is_early);
        for (size_t index = 0; index < family->count && asks_all; index++) ask_to_end(family->members + index);
        was_running = command != NULL;
        was_early = is_early;
        pause_for(end - cspawn_now());
    }
    kill_all(family);
}

/// A signal for the process group, the terminal or the command line of redislock must miss the watchdog.
static void leave_parent(int pipe, char **arguments) {
    const char name[] = "lockwatch";
    (void)setsid();
    (void)prctl(PR_SET_NAME, name);
    (void)strncpy(arguments[0], name, strlen(arguments[0]));
    for (char **word = arguments + 1; *word != NULL; word++) memset(*word, 0, strlen(*word));
    // The watchdog of an enclosing redislock must not take this one for work.
    set_mark(0);
    // A copy of a descriptor would keep a connection open, or the reader of a pipe waiting.
    DIR *folder = opendir("/proc/self/fd");
    if (folder == NULL) _exit(1);
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        int file = atoi(entry->d_name);
        if (file != pipe && file != dirfd(folder) && !cspawn_is_tripwire(file)) (void)close(file);
    }
    (void)closedir(folder);
}

/// Returns the last orders when the pipe ends, which it does with the parent. Meanwhile it notes the family once a
/// second, because su and another redislock replace the mark, and a hard limit may forbid it.
static struct orders follow(int pipe, struct family *family) {
    struct orders orders = { .latest_kill = INT64_MAX }, message;
    for (int64_t next_scan = cspawn_now() + scan_interval;;) {
        if (cspawn_now() >= next_scan) {
            (void)refresh(family, 0);
            next_scan = cspawn_now() + scan_interval;
        }
        struct pollfd input = { .fd = pipe, .events = POLLIN };
        if (poll(&input, 1, (int)(scan_interval / 1000000)) <= 0) continue;
        if (read(pipe, &message, sizeof message) != sizeof message) return orders;
        if (message.latest_kill != 0) orders.latest_kill = message.latest_kill;
        if (message.command == 0) continue;
        orders.command = message.command;
        struct cspawn_process command;
        if (cspawn_read_process((pid_t)message.command, &command)) (void)admit(family, command);
    }
}

/// This runs after a fork of several threads, so it uses nothing but the C library.
static void become_watchdog(int pipe, uint64_t mark, int64_t grace, char **arguments) {
    leave_parent(pipe, arguments);
    struct family family = { .mark = mark };
    const struct orders orders = follow(pipe, &family);
    end_family(&family, orders, grace);
    _exit(0);
}

int cspawn_start_watchdog(int64_t grace, char **arguments, struct cspawn_watchdog *watchdog) {
    const int failure = cspawn_open_tripwire();
    if (failure != 0) return failure;
    // The kernel kills all processes of a container together with its first one.
    if (getpid() == 1 || !cspawn_has_proc()) return ENOTSUP;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return errno;
    const uint64_t high_bit = UINT64_C(1) << 62;
    const uint64_t mark = high_bit | (((uint64_t)cspawn_now() ^ ((uint64_t)getpid() << 40)) & (high_bit - 1));

    sigset_t all, before;
    sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t child = fork();
    if (child == 0) become_watchdog(ends[0], mark, grace, arguments);
    const int error = errno;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)close(ends[0]);
    if (child < 0) {
        (void)close(ends[1]);
        return error;
    }
    (void)fcntl(ends[1], F_SETFL, O_NONBLOCK);
    *watchdog = (struct cspawn_watchdog){ .process = { .pid = child }, .pipe = ends[1], .mark = mark };
    (void)cspawn_read_process(child, &watchdog->process);
    return 0;
}

/// If this fails, the watchdog goes by the orders that it has.
static void tell(const struct cspawn_watchdog *watchdog, struct orders message) {
    while (write(watchdog->pipe, &message, sizeof message) < 0 && errno == EINTR) {}
}

void cspawn_join_watchdog(const struct cspawn_watchdog *watchdog) {
    set_mark(watchdog->mark);
    tell(watchdog, (struct orders){ .command = getpid() });
}

void cspawn_set_latest_kill(const struct cspawn_watchdog *watchdog, int64_t time) {
    tell(watchdog, (struct orders){ .latest_kill = time });
}

#else

#include <errno.h>

int cspawn_start_watchdog(int64_t grace, char **arguments, struct cspawn_watchdog *watchdog) {
    (void)grace, (void)arguments, (void)watchdog;
    return ENOTSUP;
}

void cspawn_join_watchdog(const struct cspawn_watchdog *watchdog) {
    (void)watchdog;
}

void cspawn_set_latest_kill(const struct cspawn_watchdog *watchdog, int64_t time) {
    (void)watchdog, (void)time;
}

#endif
