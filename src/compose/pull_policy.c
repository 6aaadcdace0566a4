#include "compose/pull_policy.h"

#include "compose/scalars.h"

#include <string.h>

#define EVERY "every_"

static struct pull_policy refresh_after(const char *duration)
{
    int64_t ns;

    if (!scalars_duration(duration, &ns) || ns < 0)
        return (struct pull_policy){.kind = PULL_INVALID};
    return (struct pull_policy){PULL_REFRESH, ns / 1000000};
}

struct pull_policy pull_policy_of(const struct tree *service)
{
    static const struct {
        const char *name;
        enum pull_kind kind;
        const char *age;
    } words[] = {{"", PULL_DEFAULT, NULL},        {"build", PULL_DEFAULT, NULL},
                 {"missing", PULL_MISSING, NULL}, {"never", PULL_NEVER, NULL},
                 {"always", PULL_REFRESH, "0"},   {"daily", PULL_REFRESH, "1d"},
                 {"weekly", PULL_REFRESH, "1w"}};
    const char *text = tree_text(service, "pull_policy");

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (strcmp(text, words[i].name) == 0)
            return words[i].age ? refresh_after(words[i].age)
                                : (struct pull_policy){.kind = words[i].kind};
    }
    if (strncmp(text, EVERY, strlen(EVERY)) == 0)
        return refresh_after(text + strlen(EVERY));
    if (strcmp(text, "refresh") == 0)
        return refresh_after(tree_text(service, "pull_refresh_after"));
    return (struct pull_policy){.kind = PULL_INVALID};
}
