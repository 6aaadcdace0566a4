#include "lib/os/curl_calls.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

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

CURLcode curl_calls_accept_eof(CURL *easy, CURLcode code, const char *error)
{
    /* The message is all that tells the end of the connection from a reset or a damaged record. */
    if (code != CURLE_RECV_ERROR ||
        (!strstr(error, "unexpected eof") && !strstr(error, "SSL_ERROR_SYSCALL, errno 0")))
        return code;
    const struct curl_calls *c = curl_calls_load();
    struct curl_header *header;
    long status = 0, version = 0;

    c->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    c->easy_getinfo(easy, CURLINFO_HTTP_VERSION, &version);
    bool has_length =
        version > CURL_HTTP_VERSION_1_1 ||
        c->easy_header(easy, "Content-Length", 0, CURLH_HEADER, -1, &header) == CURLHE_OK ||
        c->easy_header(easy, "Transfer-Encoding", 0, CURLH_HEADER, -1, &header) == CURLHE_OK;

    return status >= 200 && !has_length ? CURLE_OK : code;
}
