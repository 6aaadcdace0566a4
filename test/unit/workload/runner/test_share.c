#include "workload/runner/share.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char directory[] = "/tmp/kith-share-XXXXXX", program[64];

/* A resolver that knows only the name nas. */
static int install_getent(void **state)
{
    (void)state;
    if (mkdtemp(directory) == NULL)
        return 1;
    snprintf(program, sizeof program, "%s/getent", directory);
    FILE *file = fopen(program, "we");
    if (file == NULL)
        return 1;
    fputs("#!/bin/sh\n[ \"$3\" = nas ] && echo '192.0.2.7  STREAM nas'\n", file);
    return fclose(file) != 0 || chmod(program, 0755) != 0 || setenv("PATH", directory, 1) != 0;
}

static int remove_getent(void **state)
{
    (void)state;
    return unlink(program) != 0 || rmdir(directory) != 0;
}

static void names_of_servers_become_addresses(void **state)
{
    (void)state;
    static const char *const cases[][4] = {
        {"nfs4", ":/x", "clientaddr=a,addr=nas,soft", "clientaddr=a,addr=192.0.2.7,soft"},
        {"nfs", ":/x", "rw,addr=2001:db8::1", "rw,addr=2001:db8::1"},
        {"cifs", "//nas/x", "rw", "addr=192.0.2.7,rw"},
        {"cifs", "//other/x", "rw,ip=192.0.2.1", "rw,ip=192.0.2.1"},
        {"ext4", "/dev/x", "addr=nas", "addr=nas"},
    };
    struct container_mount unknown = {.type = "cifs", .source = "//other/x", .options = "rw"};
    struct arena mem = {0};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct container_mount m = {
            .type = cases[i][0], .source = cases[i][1], .options = cases[i][2]};
        assert_null(share_resolve_server(&m, &mem));
        assert_string_equal(m.options, cases[i][3]);
    }
    assert_string_equal(share_resolve_server(&unknown, &mem), "other");
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_of_servers_become_addresses)};
    return cmocka_run_group_tests(tests, install_getent, remove_getent);
}
