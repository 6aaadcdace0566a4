#ifndef KITH_SHELL_IMAGES_H
#define KITH_SHELL_IMAGES_H
/*
 * DATA/images/, the unpacked images of this host's containers. kith-image writes it, kith-run reads it:
 *
 *     ref-KEY           the reference and the digest that it stood for when it was fetched; KEY is a hash of it
 *     ref-KEY.lock      locked during a fetch
 *     blobs/SUM         a layer as it was downloaded
 *     pushed/OWNER/     in place of blobs/ for pushed images, so that no digest leads to another owner's layer:
 *         SUM               a layer
 *         layer-DIFFID      a symbolic link to the SUM that has this diff ID
 *         upload-SUM        what a client has sent of it so far
 *     layers/ID/root/   a layer as a lower directory for overlayfs, never written to again; ID is its chain ID
 *     layers/ID/size    the bytes of its files, in decimal
 *     layers.lock       has one byte locked for each layer that is being unpacked
 *     DIGEST/l/N        symbolic links to the image's layers, from 0 for the lowest. They protect them from the sweep
 *     DIGEST/layout/    the image as an OCI layout, with hard links to blobs/
 *     DIGEST/root/      in place of those two: all files of an artifact, or of an image that an earlier release
 *                       unpacked
 *     DIGEST/config     struct image_config; each process that runs the image has a shared lock on it
 *     new-KEY/          what is being fetched. It is renamed once it is complete and on disk
 *     old-N/            what is being removed
 *     catalog           struct image_catalog, written by kithd: what the sweep keeps, and which hosts have it
 *     peers.sock        where kithd connects kith-image to other hosts (daemon/transfer/image_relay.h)
 *     tag-KEY           a tag with the digest that it had when this host last resolved it for a client
 *     seccomp-*.json    the system calls that a container with some capabilities may make, as runc wants them
 *
 * A reference keeps the digest of its first fetch, as in Compose: `nginx:1.25` is not looked up again. A layout
 * (oci:PATH:TAG) without a digest is also identified by its index, so a rebuild there is a different image.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

#include <limits.h>

#define IMAGES_CATALOG "catalog"
#define IMAGES_BLOBS   "blobs"
#define IMAGES_PUSHED  "pushed"
#define IMAGES_UPLOAD  "upload-"
#define IMAGES_SOCKET  "peers.sock"

/* of containers-common, which skopeo needs */
#define IMAGES_SECCOMP_PROFILE  "/usr/share/containers/seccomp.json"
#define IMAGES_SECCOMP_NAME_MAX 64

/* The store also holds the artifacts of plain processes, under the reference "artifact:SUM:URL". */
#define IMAGES_ARTIFACT "artifact:"
/* In the environment of kith-image: the mark that its sockets get when it fetches a confined service's artifact. */
#define IMAGES_MARK "KITH_SOCKET_MARK"
/* Likewise: the login for the image's registry. */
#define IMAGES_LOGIN      "KITH_REGISTRY_LOGIN"
#define IMAGES_SUM_DIGITS 64
#define IMAGES_DIGEST_MAX 96

#define IMAGES_LAYERS      "layers"
#define IMAGES_LINKS       "l" /* short, because all mount options must fit into 4,096 bytes */
#define IMAGES_LINK_PREFIX "../../" IMAGES_LAYERS "/"
#define IMAGES_LAYERS_MAX  500 /* the limit of overlayfs */

struct image {
    char dir[PATH_MAX]; /* path of DIGEST/ */
    int lock_fd;        /* protects the image from the sweep while it is open */
    uint32_t layers_n;  /* 0: its files are in root/ */
    struct image_config config;
};

/* Builds STORE/<prefix>KEY<suffix>. Returns false if the path is too long. */
bool images_path(char ret[PATH_MAX], const char *store, const char *prefix, struct bytes reference,
                 const char *suffix);

/* Returns the DIGEST recorded for a reference, in `mem`, or empty. The image may have been removed since. */
struct bytes images_directory(const char *store, struct bytes reference, struct arena *mem);

/* The directory that has the blobs of this image, relative to the store. */
const char *images_blob_directory(struct bytes reference, struct arena *mem);

/* Opens and locks an image, or returns false if the store lacks it. The configuration is allocated in `mem`. The
 * caller closes ret->lock_fd. */
bool images_find(struct image *ret, const char *store, struct bytes reference, struct arena *mem);

/* Lists all recorded image references, excluding artifacts, in `mem`. Their images may have been removed. */
const struct bytes *images_list_references(const char *store, uint32_t *ret_n, struct arena *mem);

/* Returns the size of the unpacked layers, or 0 for an image that an earlier release unpacked. */
uint64_t images_bytes(const struct image *image);

/* The value of overlayfs's lowerdir for the lowest `layers_n` layers, relative to a directory that has IMAGES_LINKS. */
const char *images_lower_dirs(uint32_t layers_n, struct arena *mem);

/* Computes the name of an artifact's directory in the store. Returns false if the reference is not an artifact. */
bool images_get_artifact_dir(struct bytes reference, char ret[IMAGES_DIGEST_MAX]);
/* Whether this entry of a store is such a directory. */
bool images_is_artifact_directory(const char *name);

/* The file of the filter for these capabilities. The name changes when the host gets a new profile. */
void images_seccomp_name(char ret[IMAGES_SECCOMP_NAME_MAX], uint64_t capabilities, bool hardened);

/* Records that `reference` maps to the directory DIGEST. Returns 0, or 1 with errno. */
int images_set_reference(const char *store, struct bytes reference, const char *digest);

#endif
