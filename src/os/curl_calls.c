#include "os/curl_calls.h"

#include <dlfcn.h>

bool curl_calls_load(struct curl_easy_calls *c)
{
    c->library = dlopen("libcurl.so.4", RTLD_LAZY | RTLD_LOCAL);
    if (c->library == NULL)
        return false;
    *(void **)&c->init = dlsym(c->library, "curl_easy_init");
    *(void **)&c->set = dlsym(c->library, "curl_easy_setopt");
    *(void **)&c->perform = dlsym(c->library, "curl_easy_perform");
    *(void **)&c->get = dlsym(c->library, "curl_easy_getinfo");
    *(void **)&c->text = dlsym(c->library, "curl_easy_strerror");
    *(void **)&c->cleanup = dlsym(c->library, "curl_easy_cleanup");
    *(void **)&c->end = dlsym(c->library, "curl_global_cleanup");
    return c->init != NULL && c->set != NULL && c->perform != NULL && c->get != NULL &&
           c->text != NULL && c->cleanup != NULL && c->end != NULL;
}

bool curl_calls_load_multi(struct curl_calls *c)
{
    const struct {
        const char *name;
        void **to;
    } wanted[] = {
        {"curl_global_init", (void **)&c->global_init},
        {"curl_global_cleanup", (void **)&c->global_cleanup},
        {"curl_easy_init", (void **)&c->easy_init},
        {"curl_easy_setopt", (void **)&c->easy_setopt},
        {"curl_easy_getinfo", (void **)&c->easy_getinfo},
        {"curl_easy_strerror", (void **)&c->easy_strerror},
        {"curl_easy_cleanup", (void **)&c->easy_cleanup},
        {"curl_multi_init", (void **)&c->multi_init},
        {"curl_multi_setopt", (void **)&c->multi_setopt},
        {"curl_multi_add_handle", (void **)&c->multi_add_handle},
        {"curl_multi_remove_handle", (void **)&c->multi_remove_handle},
        {"curl_multi_socket_action", (void **)&c->multi_socket_action},
        {"curl_multi_perform", (void **)&c->multi_perform},
        {"curl_multi_poll", (void **)&c->multi_poll},
        {"curl_multi_info_read", (void **)&c->multi_info_read},
        {"curl_multi_cleanup", (void **)&c->multi_cleanup},
        {"curl_slist_append", (void **)&c->slist_append},
        {"curl_slist_free_all", (void **)&c->slist_free_all},
    };
    c->library = dlopen("libcurl.so.4", RTLD_LAZY | RTLD_LOCAL);
    if (c->library == NULL)
        return false;
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        if ((*wanted[i].to = dlsym(c->library, wanted[i].name)) == NULL)
            return false;
    return true;
}
