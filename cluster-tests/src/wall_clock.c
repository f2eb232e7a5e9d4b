/* A wall clock that can be set. A process loads this library before the C library. A variable names a file with
   the numbers of `offsets`. wall_clock.rs builds and uses this library. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000
/* As in wall_clock.rs. */
#define SLOWDOWN 20

static const volatile struct {
    /* The seconds by which the wall clock is ahead, and those that it has skipped together with the monotonic clock. */
    int64_t ahead, skipped;
    /* In nanoseconds: the monotonic clock is behind by `lag`, and slows down at the real time `runs_until`, unless that is 0. */
    int64_t lag, runs_until;
} *offsets;

static int64_t nanoseconds(struct timespec time)
{
    return (int64_t)time.tv_sec * SECOND + time.tv_nsec;
}

static int64_t present_lag(void)
{
    int64_t runs_until = offsets->runs_until, slow;
    struct timespec now;

    if (runs_until == 0)
        return 0;
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &now);
    slow = nanoseconds(now) > runs_until ? nanoseconds(now) - runs_until : 0;
    return offsets->lag + slow - slow / SLOWDOWN;
}

/* A lag that is read late, or between the two writes of the test, is too large. The clock must not go back then. */
static struct timespec lagging(struct timespec real)
{
    static _Atomic int64_t latest;
    int64_t time = nanoseconds(real) - present_lag(), seen = latest;

    while (seen < time && !atomic_compare_exchange_weak(&latest, &seen, time))
        ;
    if (time < seen)
        time = seen;
    return (struct timespec){time / SECOND, time % SECOND};
}

__attribute__((constructor)) static void map_file(void)
{
    const char *path = getenv("CLOCK_AHEAD_BY");
    int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    void *mapped = mmap(NULL, sizeof *offsets, PROT_READ, MAP_SHARED, file, 0);

    if (mapped == MAP_FAILED)
        abort();
    offsets = mapped;
    close(file);
}

/* Rust's threads wait until an absolute time, which the kernel compares with its own clock. */
long syscall(long number, ...)
{
    static long (*real)(long, ...);
    struct timespec end;
    long with[6];
    va_list arguments;

    va_start(arguments, number);
    for (int i = 0; i < 6; i++)
        with[i] = va_arg(arguments, long);
    va_end(arguments);
    if (real == NULL)
        real = dlsym(RTLD_NEXT, "syscall");
    if (number == SYS_futex && ((int)with[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && with[3] != 0 && offsets != NULL) {
        int64_t skipped = offsets->skipped;

        end = *(struct timespec *)with[3];
        end.tv_sec = end.tv_sec > skipped ? end.tv_sec - skipped : 0;
        end.tv_nsec += present_lag();
        end.tv_sec += end.tv_nsec / SECOND;
        end.tv_nsec %= SECOND;
        with[3] = (long)&end;
    }
    return real(number, with[0], with[1], with[2], with[3], with[4], with[5]);
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = (int)syscall(SYS_clock_gettime, clock, time);

    if (result != 0 || offsets == NULL)
        return result;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        time->tv_sec += offsets->ahead + offsets->skipped;
    if (clock == CLOCK_MONOTONIC) {
        *time = lagging(*time);
        time->tv_sec += offsets->skipped;
    }
    return result;
}
