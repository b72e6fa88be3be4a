// A relay for TCP on loopback that delivers every byte late, as a network does. It neither limits bandwidth nor loses anything.

#ifndef REDIS_LOCKS_CRELAY_H
#define REDIS_LOCKS_CRELAY_H

#include <stdint.h>

typedef struct relay_route {
    int listener;
    // Where clients connect, and where their connections lead.
    int port;
    int target_port;
} relay_route;

// Listens on a free port, and fills in `listener` and `port`. 0, or -1 with errno.
int relay_listen(relay_route *route);

// Relays all routes on this thread, with `delay_ns` in each direction. Returns only when it fails, with errno set.
void relay_run(const relay_route *routes, int count, uint64_t delay_ns);

#endif
