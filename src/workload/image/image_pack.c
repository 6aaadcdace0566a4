#include "workload/image/image_pack.h"

#include "lib/base/mem.h"
#include "lib/base/volume_names.h"
#include "workload/image/image_compression.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#define CHUNK_BYTES (128u << 10)
#define WORKERS     2 /* compress while this thread hashes; their number does not change the output */

struct packing {
    ZSTD_CCtx *context;
    FILE *in, *out;
    crypto_hash_sha256_state plain_hash, packed_hash;
    uint64_t bytes;
    uint8_t plain[CHUNK_BYTES], packed[CHUNK_BYTES];
};

bool image_pack_check_size(struct image_work *w, uint64_t bytes, uint64_t max_bytes)
{
    return !max_bytes || bytes <= max_bytes ||
           image_work_fail(
               w, "it is larger than the %" PRIu64 " MiB that images may have (kithd --image-size)",
               max_bytes >> 20);
}

/* Returns `path` itself, or a temporary file. */
static const char *decompress_layer(struct image_work *w, const char *path)
{
    enum image_compression compression = image_compression_of(path);
    const char *plain = compression == IMAGE_PLAIN ? path : image_work_new_path(w);
    struct image_command gunzip = {
        .argv = (const char *[]){"gzip", "-dc", NULL}, .input = path, .output = plain};

    if (!plain || compression == IMAGE_PLAIN)
        return plain;
    if (compression == IMAGE_GZIP ? image_work_run(w, &gunzip)
                                  : image_zstd_decompress(path, plain) == 0)
        return plain;
    image_work_fail(w, "cannot decompress the layer %s, which may be damaged: %s", path,
                    compression == IMAGE_GZIP ? buf_cstr(&w->why) : "see above");
    return NULL;
}

static bool compress_chunk(struct packing *p, size_t len)
{
    ZSTD_inBuffer in = {p->plain, len, 0};
    size_t pending;

    crypto_hash_sha256_update(&p->plain_hash, p->plain, len);
    do {
        ZSTD_outBuffer out = {p->packed, sizeof(p->packed), 0};

        pending = ZSTD_compressStream2(p->context, &out, &in, len ? ZSTD_e_continue : ZSTD_e_end);
        if (ZSTD_isError(pending) || fwrite(p->packed, 1, out.pos, p->out) != out.pos)
            return false;
        crypto_hash_sha256_update(&p->packed_hash, p->packed, out.pos);
        p->bytes += out.pos;
    } while (len ? in.pos < in.size : pending > 0);
    return true;
}

/* Returns false with errno. */
static bool compress_file(struct packing *p, const char *from, const char *to)
{
    crypto_hash_sha256_init(&p->plain_hash);
    crypto_hash_sha256_init(&p->packed_hash);
    p->context = ZSTD_createCCtx();
    /* A libzstd without threads rejects this, and compresses in the calling thread. */
    if (p->context)
        (void)ZSTD_CCtx_setParameter(p->context, ZSTD_c_nbWorkers, WORKERS);
    p->in = p->context ? fopen(from, "rbe") : NULL;
    p->out = p->in ? fopen(to, "wbe") : NULL;
    bool ok = p->out != NULL;

    for (size_t len = 1; ok && len;) {
        len = feof(p->in) ? 0 : fread(p->plain, 1, sizeof(p->plain), p->in);
        ok = !ferror(p->in) && compress_chunk(p, len);
    }
    ok = ok && fflush(p->out) == 0;
    int error = errno;

    if (p->out)
        fclose(p->out);
    if (p->in)
        fclose(p->in);
    ZSTD_freeCCtx(p->context);
    errno = error;
    return ok;
}

static const char *finish_hash(crypto_hash_sha256_state *state, struct arena *mem)
{
    uint8_t sum[crypto_hash_sha256_BYTES];

    crypto_hash_sha256_final(state, sum);
    return sodium_bin2hex(arena_alloc(mem, BLOB_DIGEST_LEN + 1), BLOB_DIGEST_LEN + 1, sum,
                          sizeof(sum));
}

bool image_pack(struct packed_layer *ret, struct image_work *w, const char *path,
                const char *diff_id, uint64_t max_bytes)
{
    struct stat st;

    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return image_work_fail(w, "the layer %s is missing", path);
    const char *plain = image_pack_check_size(w, (uint64_t)st.st_size, max_bytes)
                            ? decompress_layer(w, path)
                            : NULL;
    const char *packed = plain ? image_work_new_path(w) : NULL;

    if (!packed ||
        (stat(plain, &st) == 0 && !image_pack_check_size(w, (uint64_t)st.st_size, max_bytes)))
        return false;
    struct packing *p = mem_alloc(sizeof(*p));
    bool ok = compress_file(p, plain, packed) ||
              image_work_fail(
                  w, "cannot compress a layer into %s: %s; free some space there, or set TMPDIR",
                  w->directory, strerror(errno));

    if (ok && strcmp(finish_hash(&p->plain_hash, &w->mem), diff_id) != 0)
        ok = image_work_fail(
            w,
            "the layer sha256:%.12s is damaged, and does not match its digest: build or export the image again",
            diff_id);
    if (ok)
        *ret = (struct packed_layer){packed, finish_hash(&p->packed_hash, &w->mem), p->bytes};
    if (plain != path)
        unlink(plain);
    mem_free(p);
    return ok;
}
