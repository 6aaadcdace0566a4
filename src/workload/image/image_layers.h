#ifndef KITH_IMAGE_IMAGE_LAYERS_H
#define KITH_IMAGE_IMAGE_LAYERS_H
/*
 * Unpacks the layers of an image that the host does not have yet (workload/runtime/images.h).
 *
 * umoci applies one layer to an overlay mount of its parents, and the upper directory is kept. So the kernel writes the
 * whiteouts, and hard links to lower files and paths through lower symbolic links work. Because the result depends on
 * the parents, its name is the chain ID (OCI image specification, config). umoci verifies the diff ID, so one image
 * cannot put other files under the name of another's layer.
 */
#include "workload/image/image_fetch.h"
#include "workload/image/image_json.h"

/* Unpacks the blobs in f->layout, and links f->staging to all layers. May move the process into its own mount
 * namespace. Returns as fetch_step(). */
int image_layers_unpack(struct fetch *f, const struct image_manifest *image);

/* Takes the lock under which the sweep (garbage collection) determines which layers are in use. A fetch holds this
 * lock while it adds links to layers, or renames a directory with such links. Returns the descriptor to close, or -1
 * with errno. */
int image_layers_lock(const char *store);

#endif
