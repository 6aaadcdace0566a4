#ifndef KITH_TEST_TEST_H
#define KITH_TEST_TEST_H
/* cmocka, and the headers that must be included before it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#endif
