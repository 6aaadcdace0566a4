/*
 * A program with a known profile: 75 % of its time in hot_function(), 25 % in warm_function(), and a thread that only
 * sleeps. It is built without frame pointers, like distribution packages.
 *
 *   hot-program         runs for five minutes
 *   hot-program ROUNDS  waits for a line, then prints the CPU and wall seconds of ROUNDS rounds
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define OWN    __attribute__((noinline))
#define LIFE_S 300

static volatile unsigned long sink;

OWN static void hot_function(void)
{
    for (unsigned long i = 0; i < 900000; i++)
        sink = sink * 3 + i;
}

OWN static void warm_function(void)
{
    for (unsigned long i = 0; i < 300000; i++)
        sink = sink * 5 + i;
}

OWN static void one_round(void)
{
    hot_function();
    warm_function();
    sink++; /* so that neither call is a jump */
}

OWN static void *doze(void *arg)
{
    sleep(LIFE_S);
    return arg;
}

static double seconds(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

int main(int argc, char **argv)
{
    long rounds = argc > 1 ? strtol(argv[1], NULL, 10) : 0;
    pthread_t sleeper;

    if (pthread_create(&sleeper, NULL, doze, NULL))
        return 1;
    alarm(LIFE_S);
    while (rounds > 0 && getchar() == '\n') {
        double ran = seconds(CLOCK_THREAD_CPUTIME_ID), began = seconds(CLOCK_MONOTONIC);

        for (long i = 0; i < rounds; i++)
            one_round();
        printf("%.6f %.6f\n", seconds(CLOCK_THREAD_CPUTIME_ID) - ran,
               seconds(CLOCK_MONOTONIC) - began);
        fflush(stdout);
    }
    while (rounds <= 0)
        one_round();
    return 0;
}
