#ifndef KITH_IMAGE_IMAGE_COMPRESSION_H
#define KITH_IMAGE_IMAGE_COMPRESSION_H
/* Detects and undoes the compression of image layers. Their media types are not reliable: skopeo labels the plain
 * layers of a `docker save` archive as gzip. */

enum image_compression { IMAGE_PLAIN, IMAGE_GZIP, IMAGE_ZSTD };

/* Detects the compression by magic bytes. An unreadable file counts as plain. */
enum image_compression image_compression_of(const char *path);

/* `kith-image unzstd FROM TO`: decompresses a layer for umoci, which reads zstd only since version 0.5. Returns the
 * exit status, and prints any error on stderr. */
int image_zstd_decompress(const char *from, const char *to);

#endif
