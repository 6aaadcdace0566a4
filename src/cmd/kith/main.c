/* kith: the command line. It links no add-on, because their libraries would add 50 % to its startup time. */
#include "cmd/kith/kith.h"

int main(int argc, char **argv)
{
    return kith_main(argc, argv, (struct add_ons){0});
}
