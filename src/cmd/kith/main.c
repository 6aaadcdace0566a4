/* kith: the command line. It links no add-on, because their libraries would make every start half as long again. */
#include "cmd/kith/kith.h"

int main(int argc, char **argv)
{
    return kith_main(argc, argv, (struct add_ons){0});
}
