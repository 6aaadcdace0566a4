#include "lib/os/curl_calls.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>

static bool load_library(struct curl_calls *c)
{
#define WANTED(name) {"curl_" #name, (void **)&c->name},
    const struct {
        const char *name;
        void **to;
    } wanted[] = {CURL_CALLS(WANTED)};
#undef WANTED
    void *library = dlopen("libcurl.so.4", RTLD_LAZY | RTLD_LOCAL);

    if (library == NULL)
        return false;
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        if ((*wanted[i].to = dlsym(library, wanted[i].name)) == NULL)
            return false;
    return c->global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

const struct curl_calls *curl_calls_load(void)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct curl_calls calls;
    static bool loaded;

    pthread_mutex_lock(&lock);
    loaded = loaded || load_library(&calls);
    const struct curl_calls *ret = loaded ? &calls : NULL;

    pthread_mutex_unlock(&lock);
    return ret;
}
