/* The verbs of the message bus are done by a program of its own, kith-bus, which can encrypt: the libraries for
 * that would make every start of `kith` half as long again. It takes the same command line. */
#include "cmd/kith/kith.h"

int kith_bus(struct kith *k)
{
    return kith_hand_over(k, "kith-bus", "kith");
}
