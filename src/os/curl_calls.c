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
