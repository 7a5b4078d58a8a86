// Simulated time for a process with one tokio thread, loaded with LD_PRELOAD. The monotonic clock
// stops while the process computes, and jumps to the next timer when the process would wait.
//
// chitchat reads tokio's clock. Pausing that clock needs tokio's test-util feature, which cargo
// would then also enable in the servers that the other scenarios measure.

#include <stdint.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static _Atomic int64_t now_ms = 1000000;

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (clock != CLOCK_MONOTONIC) {
        return syscall(SYS_clock_gettime, clock, time);
    }
    int64_t now = now_ms;
    time->tv_sec = now / 1000;
    time->tv_nsec = now % 1000 * 1000000;
    return 0;
}

int epoll_wait(int epoll, struct epoll_event *events, int capacity, int timeout_ms) {
    int ready = epoll_pwait(epoll, events, capacity, timeout_ms < 0 ? -1 : 0, NULL);
    if (ready == 0) {
        now_ms += timeout_ms;
    }
    return ready;
}
