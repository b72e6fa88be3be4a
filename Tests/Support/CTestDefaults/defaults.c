#include <stdlib.h>

// By default, Swift Testing starts all tests at once. Hundreds of servers then compete for the machine, and the tests
// time out. A manifest cannot set a limit, so this function sets one before the test runner starts. Swift 6.2 ignores
// it.
__attribute__((constructor)) static void limit_parallel_tests(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "4", /* overwrite */ 0);
}
