#ifndef KITH_IMAGE_IMAGE_RESOLVE_H
#define KITH_IMAGE_IMAGE_RESOLVE_H
/*
 * Resolves image tags to digests for a client. If this host cannot read a tag, it tries the other hosts that the
 * request (a resolve_order) lists, one by one: all of them for an OCI layout, and IMAGE_RESOLVE_REGISTRY_HOSTS for a
 * registry. The first host that can read a tag decides its digest.
 *
 * If no host can and only digests are wanted, the tag's last digest on this host is used. So a service can be applied
 * again while its registry is down.
 */

#define IMAGE_RESOLVE_REGISTRY_HOSTS 4u

/* Replaces the resolve_order in `file` with resolved_images. Returns an exit status, and prints any error on stderr. */
int image_resolve(const char *store, int file);

/* The other host's side: reads resolve_images from `from`, and writes resolved_images to `to`. Returns as above. */
int image_resolve_serve(int from, int to);

#endif
