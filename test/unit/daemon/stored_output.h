#ifndef KITH_TEST_STORED_OUTPUT_H
#define KITH_TEST_STORED_OUTPUT_H
/* Run directories with output, as kithd and kith-run leave them. */
#include "workload/runtime/outlog.h"
#include "workload/runtime/rundir.h"

#define STORED_T0 INT64_C(1700000000000)

/* Fixtures: the state is a temporary directory that stands for DATA/run. */
int stored_setup(void **state);
int stored_teardown(void **state);
#define WITH_RUN(test) cmocka_unit_test_setup_teardown(test, stored_setup, stored_teardown)

struct ulid stored_id(unsigned n);
const char *stored_dir(const char *run, unsigned n); /* valid until the next call */

/* Creates the directory of instance `n` if necessary, and writes its source unless that has no service. */
struct outlog *stored_open(const char *run, unsigned n, const struct run_source *source);

#endif
