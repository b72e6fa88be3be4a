// The kernel sends the command one SIGTERM if this process and its watchdog both end without having sent it.
//
// Both keep the two ends of a pipe open, and closing the last copy of one end signals the owner of the other.
// PR_SET_PDEATHSIG would not do: it fires again for each thread that ends, and some kinds of exec clear it.

#define _GNU_SOURCE 1
#include "CSpawn.h"

#ifdef __linux__

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

static int ends[2] = { -1, -1 };

int cspawn_open_tripwire(void) {
    return pipe2(ends, O_CLOEXEC) == 0 ? 0 : errno;
}

int cspawn_is_tripwire(int file) {
    return file == ends[0] || file == ends[1];
}

void cspawn_aim_tripwire(pid_t target) {
    for (int index = 0; index < 2; index++) {
        (void)fcntl(ends[index], F_SETSIG, SIGTERM);
        (void)fcntl(ends[index], F_SETOWN, target);
        (void)fcntl(ends[index], F_SETFL, O_ASYNC);
    }
}

#endif
