#include "lib/base/isqrt.h"

uint64_t isqrt(uint64_t value)
{
    uint64_t ret = 0, bit = (uint64_t)1 << 62;

    while (bit > value)
        bit >>= 2;
    for (; bit; bit >>= 2) {
        if (value >= ret + bit) {
            value -= ret + bit;
            ret = (ret >> 1) + bit;
        } else {
            ret >>= 1;
        }
    }
    return ret;
}
