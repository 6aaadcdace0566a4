#ifndef KITH_IMAGE_IMAGE_ZSTD_H
#define KITH_IMAGE_IMAGE_ZSTD_H
/* umoci reads zstd layers only from version 0.5 on, so they are decompressed for it. */

/* `kith-image unzstd FROM TO`: returns its exit status, and has printed the reason of a failure on stderr. */
int image_zstd_decompress(const char *from, const char *to);

#endif
