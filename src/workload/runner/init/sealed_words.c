#include "workload/runner/init/sealed_words.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct word {
    char *placeholder, *text;
} * words;
static size_t words_n;

bool sealed_words_add(const char *placeholder, const char *word)
{
    struct word *grown = reallocarray(words, words_n + 1, sizeof(*words));
    if (grown == NULL)
        return false;
    words = grown;
    struct word *added = &words[words_n++];
    *added = (struct word){strdup(placeholder), strdup(word)};
    return added->placeholder != NULL && added->text != NULL;
}

/* Returns the number of arguments. With `ret` NULL it only counts. */
static size_t expand_args(char **argv, char **ret)
{
    size_t n = 0;
    for (; *argv != NULL; argv++) {
        size_t before = n;
        for (size_t i = 0; i < words_n; i++) {
            if (strcmp(words[i].placeholder, *argv) != 0)
                continue;
            if (ret != NULL)
                ret[n] = words[i].text;
            n++;
        }
        if (n == before && ret != NULL)
            ret[n] = *argv;
        n += n == before;
    }
    return n;
}

const char *sealed_words_exec(char **argv)
{
    char **expanded = calloc(expand_args(argv, NULL) + 1, sizeof(*expanded));
    const char *program = argv[0];
    if (expanded != NULL && expand_args(argv, expanded) > 0) {
        program = expanded[0];
        execvp(program, expanded);
    }
    free(expanded); /* keeps errno */
    return program;
}
