/*
 * For scripts/bench flags.
 *
 *   bench-flags read DIR FLAG...  microseconds per read of each flag, over 4,096 users
 *   bench-flags wait DIR FLAG N   monotonic time in seconds at which the flag becomes 1, 2, ... N
 */
#include <kith/flag.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define USERS  4096
#define ROUNDS 250

static double seconds(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Negative: it is not there. */
static double cost_us(struct kith_reader *k, const char *name)
{
    static char users[USERS][40];
    struct kith_flag flag;

    for (unsigned i = 0; i < USERS; i++)
        snprintf(users[i], sizeof(users[i]), "%08x-0000-4000-8000-000000000000", i);
    double began = seconds(CLOCK_THREAD_CPUTIME_ID);

    for (unsigned i = 0; i < ROUNDS * USERS; i++) {
        struct kith_flag_context who = {.user = users[i % USERS], .service = "web"};

        if (kith_flag(k, name, &who, &flag, NULL, 0) < 0)
            return -1;
    }
    return (seconds(CLOCK_THREAD_CPUTIME_ID) - began) * 1e6 / (ROUNDS * USERS);
}

int main(int argc, char **argv)
{
    struct kith_reader *k = argc >= 4 ? kith_open(argv[2]) : NULL;

    if (!k)
        return 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (strcmp(argv[1], "wait") == 0 && argc == 5) {
        for (long n = 1; n <= strtol(argv[4], NULL, 10); n++) {
            while (kith_flag_int(k, argv[3], NULL, 0) < n)
                usleep(200);
            printf("%.6f\n", seconds(CLOCK_MONOTONIC));
        }
    } else {
        for (int i = 3; i < argc; i++) {
            double us = cost_us(k, argv[i]);

            if (us < 0)
                return 1;
            printf("%s %.4f\n", argv[i], us);
        }
    }
    kith_close(k);
    return 0;
}
