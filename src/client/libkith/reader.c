#include "client/libkith/reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

struct kith_reader *kith_open(const char *folder)
{
    struct kith_reader *k = calloc(1, sizeof(*k));
    const char *where = folder ? folder : getenv("KITH_LOOKUP");
    char *path = NULL;

    if (!where || !*where)
        where = KITH_LOOKUP_FOLDER;
    if (k && asprintf(&path, "%s/" LOOKUP_FILE_NAME, where) >= 0)
        k->mapper = mapper_new(path);
    free(path);
    if (!k || !k->mapper) {
        free(k);
        return NULL;
    }
    (void)kith_problem(k); /* map the file now rather than in the first lookup */
    return k;
}

void kith_close(struct kith_reader *k)
{
    if (!k)
        return;
    mapper_free(k->mapper);
    if (k->ledger)
        munmap(k->ledger, sizeof(*k->ledger));
    free(k);
}

int reader_error(int problem)
{
    switch (problem) {
    case LOOKUP_NO_ROW:
        return KITH_UNKNOWN;
    case LOOKUP_ABSENT:
        return KITH_NO_FILE;
    case LOOKUP_DENIED:
        return KITH_NOT_ALLOWED;
    case LOOKUP_WRONG_FORMAT:
        return KITH_FOREIGN;
    case LOOKUP_WRONG_VERSION:
        return KITH_OTHER_VERSION;
    case LOOKUP_TORN:
        return KITH_TORN;
    default:
        return KITH_SYSTEM;
    }
}

const char *kith_error_text(int error)
{
    switch (error) {
    case KITH_UNKNOWN:
        return "there is no such service";
    case KITH_NO_FILE:
        return "there is no lookup file: does kithd run on this host, and is this its --lookup "
               "directory?";
    case KITH_NOT_ALLOWED:
        return "this user may not read the lookup file: see kithd --lookup-group";
    case KITH_FOREIGN:
        return "the file is not a lookup file: no kithd writes to this directory";
    case KITH_OTHER_VERSION:
        return "the lookup file has another version: use the libkith that came with kithd";
    case KITH_TORN:
        return "the lookup file is damaged, for example by a power failure: kithd writes a new "
               "one when it starts";
    case KITH_SYSTEM:
        return "the system refused to map the lookup file";
    case KITH_TIMED_OUT:
        return "nothing changed within the timeout";
    case KITH_END:
        return "there are no more services";
    case KITH_SPENT:
        return "the attempt limit is reached, or the retry budget is used up";
    default:
        return "no error";
    }
}

int kith_problem(struct kith_reader *k)
{
    struct mapper_ref ref;
    int problem = mapper_enter(k->mapper, 0, &ref);

    if (problem)
        return reader_error(problem);
    mapper_leave(k->mapper, &ref);
    return 0;
}
