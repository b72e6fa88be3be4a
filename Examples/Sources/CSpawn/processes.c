#define _GNU_SOURCE 1
#include "CSpawn.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __linux__
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

// Headers older than Linux 5.3 do not name them; the numbers are the same everywhere.
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef SYS_pidfd_send_signal
#define SYS_pidfd_send_signal 424
#endif
#endif

pid_t cspawn_ended_child(void) {
    siginfo_t info;
    for (;;) {
        if (waitid(P_ALL, 0, &info, WEXITED | WNOWAIT) != 0) {
            if (errno == EINTR) continue;
            return -1;
        }
        if (info.si_code == CLD_EXITED || info.si_code == CLD_KILLED || info.si_code == CLD_DUMPED) return info.si_pid;
        // macOS also reports a stopped child. Consume that report, or the next call would return it again.
        (void)waitid(P_PID, (id_t)info.si_pid, &info, WSTOPPED | WCONTINUED | WNOHANG);
    }
}

#ifdef __linux__

void cspawn_adopt_orphans(void) {
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
}

int cspawn_read_process(pid_t pid, struct cspawn_process *process) {
    char path[32], text[1024];
    (void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t count = read(file, text, sizeof text - 1);
    (void)close(file);
    if (count <= 0) return 0;
    text[count] = 0;
    // The program's name may contain anything, parentheses and spaces too; nothing after it does.
    const char *rest = strrchr(text, ')');
    unsigned long long started, ignored;
    int parent, threads;
    char state;
    const char *fields = ") %c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %d %*d %llu"
                         " %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu";
    if (rest == NULL || sscanf(rest, fields, &state, &parent, &threads, &started, &ignored) != 5) return 0;
    *process = (struct cspawn_process){ .pid = pid, .parent = parent, .started = started };
    // The state is that of the first thread, and the others may work on without it.
    process->has_ended = state == 'Z' && threads <= 1;
    process->ignores_hangup = (ignored >> (SIGHUP - 1)) & 1;
    return 1;
}

int cspawn_has_proc(void) {
    char name[16];
    ssize_t count = readlink("/proc/self", name, sizeof name - 1);
    if (count <= 0) return 0;
    name[count] = 0;
    return atoi(name) == getpid();
}

size_t cspawn_processes(struct cspawn_process **all) {
    *all = NULL;
    DIR *folder = cspawn_has_proc() ? opendir("/proc") : NULL;
    if (folder == NULL) return 0;
    size_t count = 0, capacity = 0;
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        pid_t pid = atoi(entry->d_name);
        if (pid <= 0) continue;
        if (count == capacity) {
            capacity = capacity == 0 ? 256 : 2 * capacity;
            struct cspawn_process *larger = realloc(*all, capacity * sizeof **all);
            if (larger == NULL) break;
            *all = larger;
        }
        count += (size_t)cspawn_read_process(pid, *all + count);
    }
    (void)closedir(folder);
    return count;
}

int cspawn_kill(pid_t pid, uint64_t started, int signal) {
    // It stands for one process, whoever gets the number afterwards. Where there is none (before Linux 5.3), the number
    // would have to come round between two lines.
    int descriptor = (int)syscall(SYS_pidfd_open, pid, 0);
    struct cspawn_process now;
    int error = ESRCH;
    if (cspawn_read_process(pid, &now) && now.started == started) {
        long result = descriptor < 0 ? kill(pid, signal) : syscall(SYS_pidfd_send_signal, descriptor, signal, NULL, 0);
        error = result == 0 ? 0 : errno;
    }
    if (descriptor >= 0) (void)close(descriptor);
    return error;
}

#else

void cspawn_adopt_orphans(void) {}

int cspawn_read_process(pid_t pid, struct cspawn_process *process) {
    (void)pid, (void)process;
    return 0;
}

size_t cspawn_processes(struct cspawn_process **all) {
    *all = NULL;
    return 0;
}

int cspawn_kill(pid_t pid, uint64_t started, int signal) {
    (void)pid, (void)started, (void)signal;
    return ESRCH;
}

#endif
