/*
 * The main() of a directory's unit tests. test/meson.build renames the main() of each test_MODULE.c to unit_MODULE, and
 * lists them in UNIT_MODULES. Each module still runs in a process of its own.
 */
#include <stdio.h>
#include <string.h>

#define UNIT(module) int unit_##module(void);
UNIT_MODULES
#undef UNIT

static const struct {
    const char *name;
    int (*run)(void);
} modules[] = {
#define UNIT(module) {#module, unit_##module},
    UNIT_MODULES
#undef UNIT
};

int main(int argc, char **argv)
{
    const size_t count = sizeof(modules) / sizeof(*modules);

    for (size_t i = 0; argc == 2 && i < count; i++) {
        if (strcmp(argv[1], modules[i].name) == 0)
            return modules[i].run();
    }
    fprintf(stderr, "usage: %s MODULE\nmodules:", argv[0]);
    for (size_t i = 0; i < count; i++)
        fprintf(stderr, " %s", modules[i].name);
    fputc('\n', stderr);
    return 2;
}
