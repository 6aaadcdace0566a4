/* kith-init: the first process of a container. See workload/runner/init/init.h. */
#include "workload/runner/init/init.h"
#include "workload/runtime/init_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    if (argc < 3) {
        fputs("usage: kith-init GRACE_MS|child|direct PROGRAM [ARGUMENT]...\n"
              "The first process of a container, for kith-run.\n",
              stderr);
        return 2;
    }
    if (strcmp(argv[1], INIT_CALL_DIRECT) == 0)
        return init_run(argv + 2, INIT_MODE_DIRECT, /* grace_ms= */ 0);
    if (strcmp(argv[1], INIT_CALL_CHILD) == 0)
        return init_run(argv + 2, INIT_MODE_CHILD, /* grace_ms= */ 0);
    return init_run(argv + 2, INIT_MODE_GROUP, atol(argv[1]));
}
