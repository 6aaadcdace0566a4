/* kith-selftest: see workload/runner/selftest/selftest.h. */
#include "workload/runner/selftest/selftest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "serve") == 0)
        return selftest_serve();
    if (argc > 3 && strcmp(argv[1], "check") == 0)
        return selftest_check(argv + 3, strtol(argv[2], NULL, 10));
    fputs("usage: kith-selftest serve | check SECONDS TARGET...\n"
          "Runs in the containers of `kith doctor --deep`.\n",
          stderr);
    return 2;
}
