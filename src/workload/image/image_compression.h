#ifndef KITH_IMAGE_IMAGE_COMPRESSION_H
#define KITH_IMAGE_IMAGE_COMPRESSION_H
/* Media types are not reliable: skopeo labels the plain layers of a `docker save` archive as gzip. */

enum image_compression { IMAGE_PLAIN, IMAGE_GZIP, IMAGE_ZSTD };

/* By the first bytes of a layer. A file that cannot be read counts as plain. */
enum image_compression image_compression_of(const char *path);

/* `kith-image unzstd FROM TO`: decompresses a layer for umoci, which reads zstd only from version 0.5 on. Returns its
 * exit status, and has printed the reason of a failure on stderr. */
int image_zstd_decompress(const char *from, const char *to);

#endif
