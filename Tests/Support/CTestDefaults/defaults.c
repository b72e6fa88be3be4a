// Settings that a manifest cannot make. These functions run before the test runner starts.

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

// The soft limit is 256 on macOS, where 10,240 is the most that every version accepts.
__attribute__((constructor)) static void raise_file_limit(void) {
    const rlim_t wanted = 10240;
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= wanted) return;
    limit.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) perror("The limit on open files cannot be raised");
}

// By default, Swift Testing starts all tests at once. Hundreds of servers then compete for the machine, and the tests
// time out.
__attribute__((constructor)) static void limit_parallel_tests(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "4", /* overwrite */ 0);
}

#ifdef SERIAL_TESTS
static bool contains(char **arguments, const char *wanted) {
    for (; *arguments != NULL; arguments++) {
        if (strcmp(*arguments, wanted) == 0) return true;
    }
    return false;
}

// Swift 6.2 ignores that variable, and its only limit is the argument --no-parallel. Both glibc and macOS pass the
// program's arguments to a constructor.
__attribute__((constructor)) static void restart_without_parallel_tests(int count, char **arguments) {
    if (!contains(arguments, "swift-testing") || contains(arguments, "--no-parallel")) return;
    char *extended[count + 2];
    memcpy(extended, arguments, count * sizeof *arguments);
    extended[count] = "--no-parallel";
    extended[count + 1] = NULL;
    execvp(extended[0], extended);
    perror("The tests cannot restart themselves; pass --no-parallel");
    exit(EXIT_FAILURE);
}
#endif
