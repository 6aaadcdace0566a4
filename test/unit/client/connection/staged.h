#ifndef KITH_TEST_STAGED_H
#define KITH_TEST_STAGED_H
/* A cmocka fixture: a connection to a scripted daemon, and a temporary directory. */
#include "../../cmd/stage.h"
#include "client/connection/connection.h"

struct staged {
    struct stage stage; /* the test adds its responses, and then calls stage_start() */
    struct connection conn;
    struct kith_context context;
    struct arena responses, mem;
};

int staged_setup(void **state);
int staged_teardown(void **state);
#define STAGED_TEST(test) cmocka_unit_test_setup_teardown(test, staged_setup, staged_teardown)

/* Adds a refusal to the script. */
void staged_refuse(struct staged *s, enum wire_kind to, enum fail_code code);

/* Stops the daemon, and counts the requests of this kind that it has received. */
unsigned staged_count(struct staged *s, enum wire_kind kind);

/* Writes a file in the temporary directory, and returns its path. */
const char *staged_write(struct staged *s, const char *name, const char *text);

#endif
