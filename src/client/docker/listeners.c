#include "client/docker/listeners.h"

#include <stdio.h>
#include <string.h>

/* A line of the table has the local ADDRESS:PORT, a remote address of zeros, and the state, all in hexadecimal. */
static bool table_has(int pid, const char *table, const char *no_address, uint16_t port,
                      bool on_all)
{
    char path[64], wanted[96], line[512];
    bool found = false;

    snprintf(path, sizeof(path), "/proc/%d/net/%s", pid, table);
    snprintf(wanted, sizeof(wanted), "%s:%04X %s:0000 0A ", on_all ? no_address : "", port,
             no_address);
    FILE *f = fopen(path, "re");

    while (f && !found && fgets(line, sizeof(line), f))
        found = strstr(line, wanted) != NULL;
    if (f)
        fclose(f);
    return found;
}

static bool find_listener(int pid, uint16_t port, bool on_all)
{
    return table_has(pid, "tcp", "00000000", port, on_all) ||
           table_has(pid, "tcp6", "00000000000000000000000000000000", port, on_all);
}

bool listeners_have(int pid, uint16_t port)
{
    return find_listener(pid, port, /* on_all= */ false);
}

bool listeners_are_open(int pid, uint16_t port)
{
    return find_listener(pid, port, /* on_all= */ true);
}
