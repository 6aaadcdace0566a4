/*
 * bench-lookup-calls DIRECTORY SERVICE ENDPOINTS TIMES: looks a service up that often, for callgrind to count. It fails
 * unless each lookup finds that many endpoints. LD_PRELOAD selects the libkith of another release.
 */
#include <kith/kith.h>
#include <stdlib.h>

#define ENDPOINTS_MAX 64

int main(int argc, char **argv)
{
    struct kith_endpoint found[ENDPOINTS_MAX];
    struct kith_reader *reader = argc == 5 ? kith_open(argv[1]) : NULL;

    if (!reader)
        return 2;
    long endpoints = strtol(argv[3], NULL, 10), left = strtol(argv[4], NULL, 10);

    while (left > 0 && kith_lookup(reader, argv[2], /* filter= */ NULL, found, ENDPOINTS_MAX,
                                   /* age_us= */ NULL) == endpoints)
        left--;
    kith_close(reader);
    return left > 0;
}
