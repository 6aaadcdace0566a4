#ifndef KITH_BACKUP_LOOP_DEVICE_H
#define KITH_BACKUP_LOOP_DEVICE_H
/*
 * Attaches an image to a loop device that the kernel detaches when its last user is gone.
 *
 * losetup cannot do that. A task that was killed between losetup and the mount would leave a device behind, which keeps
 * the space of a deleted pool and prevents unmounting the disk.
 */

struct loop_device {
    int fd; /* read-only. The caller closes it after the mount */
    char path[32];
};

/* Reuses a device that the image already has, because another mount namespace may still have it mounted, and a second
 * device would corrupt it. Calls for one image must not overlap. Returns 0 or a negative errno. */
int loop_device_open(struct loop_device *ret, const char *image);

#endif
