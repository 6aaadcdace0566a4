/* Runs a fuzz target on the named files, without libFuzzer: test/cluster/long_cost.py counts its instructions. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define INPUT_MAX (32u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv) __attribute__((weak));
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
void json_object_seed(size_t seed)
    __attribute__((weak)); /* of jansson, which not every target links */

/* Custom mutators refer to it. Nothing is mutated here. */
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size)
{
    (void)data, (void)max_size;
    return size;
}

int main(int argc, char **argv)
{
    static uint8_t input[INPUT_MAX];

    /* A random seed changes the order of allocations, and with it the count. */
    if (json_object_seed)
        json_object_seed(1);
    if (LLVMFuzzerInitialize)
        LLVMFuzzerInitialize(&argc, &argv);
    for (int i = 1; i < argc; i++) {
        FILE *file = fopen(argv[i], "re");

        if (!file) {
            perror(argv[i]);
            return EXIT_FAILURE;
        }
        size_t size = fread(input, 1, sizeof(input), file);

        fclose(file);
        LLVMFuzzerTestOneInput(input, size);
    }
    return EXIT_SUCCESS;
}
